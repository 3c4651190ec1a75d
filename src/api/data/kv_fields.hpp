// Which header fields of a request for a key matter?
//
// Pure. Every write of a value, alone or in a batch, is validated here. Headers that a route cannot
// obey were refused before (api/http/header_policy.hpp).
#pragma once

#include "api/http/problem.hpp"
#include "runtime/http.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

/// Views of the head, or of a batch; null data: the field is absent.
struct KvFields {
  std::string_view content_type;
  std::string_view content_encoding;
  std::string_view repr_digest;
  std::string_view content_digest;
  std::string_view context;
  std::string_view idempotency_key;  ///< Without quotes.
  std::string_view retry;            ///< Ouro-Retry: absent, or "1".
  std::string_view ttl;
  std::string_view prefer;
  std::string_view if_fence;
  std::string_view lease;
  std::string_view bucket_type;  ///< Ouro-Type.

  std::string_view accept;
  std::string_view if_match;
  std::string_view if_none_match;
  std::string_view if_modified_since;
  std::string_view if_unmodified_since;
  std::string_view if_range;
  std::string_view range;
  std::string_view want_repr_digest;

  std::string meta;  ///< What Ouro-Meta-* fields say, as value_meta.hpp has it.
};

/// Problems: bad_content_type, bad_context, bad_idempotency_key, bad_meta, repeated_field (400).
Checked<KvFields> read_fields(const HttpHead& head);
/// The same, into empty `fields`.
std::optional<Problem> read_fields(const HttpHead& head, KvFields& fields);

// The steps of read_fields(), which the operations of a batch also take.

/// Puts a field where it belongs. True: it was one of the known.
Checked<bool> keep_field(KvFields& fields, std::string_view name, std::string_view value);
std::optional<Problem> keep_meta(KvFields& fields, std::string_view name, std::string_view value);
/// After the last field.
std::optional<Problem> finish_fields(KvFields& fields);

/// True when the list `etags` of If-Match or If-None-Match is "*", or has `etag` in any form that
/// bare_etag() takes.
bool names_etag(std::string_view etags, std::string_view etag);

/// True when a client that sent `accept` (null or empty: anything) can be given `type`, such as
/// "application/json".
bool accepts(std::string_view accept, std::string_view type);

/// True when `prefer` has `preference`, such as "return=representation".
bool prefers(std::string_view prefer, std::string_view preference);
/// The value of a preference such as "fallback-ttl=60"; nothing if `prefer` lacks it.
std::optional<std::string_view> preference_value(std::string_view prefer, std::string_view name);

}  // namespace ouro::api
