// Tokens, JWTs, key sets, the bodies of /v1/auth, and the command that they become. Whatever the
// log accepts must survive its encoding, or every node would stop at that entry.
#include "api/access/access_request_json.hpp"
#include "base/base64.hpp"
#include "base/check.hpp"
#include "cluster/apply/apply.hpp"
#include "cluster/state/access_rules.hpp"
#include "cluster/state/command_codec.hpp"
#include "security/jose_json.hpp"
#include "security/token.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace {

using namespace ouro;

void try_access_command(const cluster::Command& command) {
  cluster::State state;
  if (!cluster::apply(state, command)) return;
  check(cluster::check_access(state.access).has_value());
  check(cluster::decode_command(cluster::encode_command(command)).has_value());
}

void try_jose(std::string_view text) {
  const std::string segment = encode_base64(text, Base64::url);
  const std::string token = segment + "." + segment + "." + segment;
  static const security::IssuerSettings issuer{.jwt = {.audience = "a", .split_role_claim = true}};
  if (const auto jwt = security::parse_jwt(token, {&issuer, 1}))
    check(token.starts_with(jwt->signed_part));
  if (const auto keys = security::parse_jwks(text)) check(keys->size() <= security::jwks_keys_max);
  if (const auto rules = security::NameMap::parse(text))
    check(rules->map(std::string(text.substr(0, text.find('=')))).size() <=
          cluster::AccessLimits::name_bytes);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto token = security::parse_token(text))
    check(token->epoch == 0 ? text == token->stem
                            : text == security::issued_token(token->stem, token->epoch));
  if (const auto admin = security::parse_admin_token(text))
    check(admin->id.size() == cluster::token_id_size &&
          admin->digest.size() == cluster::token_digest_size);
  if (const auto request = api::parse_token_request(text))
    check(request->ttl_seconds <= api::token_ttl_max);
  try_jose(text);
  cluster::ChangeAccess change;
  if (const auto imported = api::parse_access_import(text)) change = *imported;
  if (const auto role = api::parse_role(text, "r")) change.roles["r"] = *role;
  for (const api::EditMethod method : {api::EditMethod::put, api::EditMethod::patch})
    if (const auto user = api::parse_user(text, "u", {}, method))
      change.users["u"] = user->properties;
  try_access_command({change, {}});
  const Result<cluster::Command> command = cluster::decode_command(text);
  if (command && std::holds_alternative<cluster::ChangeAccess>(command->body))
    try_access_command(*command);
  return 0;
}
