// The encoding of users, roles and tokens in commands and snapshots (see fields.hpp).
#pragma once

#include "cluster/state/access.hpp"
#include "cluster/state/access_rules.hpp"
#include "cluster/state/fields.hpp"
#include "cluster/state/state.hpp"

namespace ouro::cluster {

template <class Io, class Value>
void role_fields(Io& io, Value& role) {
  io.sequence(role.grants, AccessLimits::grants_per_role, [&io](auto& grant) {
    io.text(grant.bucket, StateLimits::bucket_name_bytes);
    io.text(grant.prefix, AccessLimits::prefix_bytes);
    io.number(grant.verbs.bits);
  });
}

template <class Io, class Value>
void user_fields(Io& io, Value& user) {
  io.sequence(user.roles, AccessLimits::roles_per_user,
              [&io](auto& role) { io.text(role, AccessLimits::name_bytes); });
  io.number(user.rate_limit);
}

template <class Io, class Value>
void token_fields(Io& io, Value& token) {
  io.text(token.user, AccessLimits::name_bytes);
  io.text(token.digest, token_digest_size);
  io.number(token.created);
  io.number(token.expires);
  io.number(token.epoch);
}

/// The roles and users of an AccessState.
template <class Io, class Value>
void policy_fields(Io& io, Value& access) {
  const auto name = [&io](auto& text) { io.text(text, AccessLimits::name_bytes); };
  io.map(access.roles, AccessLimits::roles, name, [&io](auto& role) { role_fields(io, role); });
  io.map(access.users, AccessLimits::users + AccessLimits::enrolled, name,
         [&io](auto& user) { user_fields(io, user); });
}

template <class Io, class Value>
void access_fields(Io& io, Value& access) {
  const auto id = [&io](auto& text) { io.text(text, token_id_size); };
  io.number(access.revision);
  policy_fields(io, access);
  io.map(access.tokens, AccessLimits::tokens + AccessLimits::enrolled, id,
         [&io](auto& token) { token_fields(io, token); });
  io.sequence(access.enrolled, AccessLimits::enrolled, id);
}

template <class Io, class Value>
void revocations_fields(Io& io, Value& access) {
  io.map(
      access.revocations, AccessLimits::revocations,
      [&io](auto& key) { io.text(key, key_fingerprint_size); },
      [&io](auto& revocation) { io.number(revocation.revoked); });
}

template <class Io, class Value>
void change_access_fields(Io& io, Value& change) {
  const auto name = [&io](auto& text) { io.text(text, AccessLimits::name_bytes); };
  io.map(change.roles, AccessLimits::roles, name,
         [&io](auto& entry) { io.optional(entry, [&io](auto& role) { role_fields(io, role); }); });
  io.map(change.users, AccessLimits::users + AccessLimits::enrolled, name,
         [&io](auto& entry) { io.optional(entry, [&io](auto& user) { user_fields(io, user); }); });
  io.map(change.tokens, AccessLimits::tokens, name, [&io](auto& entry) {
    io.optional(entry, [&io](auto& token) { token_fields(io, token); });
  });
  io.number(change.enroll, 1);
  io.number(change.expired_until);
  io.later(!change.revocations.empty(), [&] {
    io.map(change.revocations, AccessLimits::revocations, name, [&io](auto& entry) {
      io.optional(entry, [&io](auto& revocation) { io.number(revocation.revoked); });
    });
  });
}

}  // namespace ouro::cluster
