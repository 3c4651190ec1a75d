// One operation on one key, whether it came alone or in a batch, and its result.
#pragma once

#include "api/data/kv_fields.hpp"
#include "api/data/kv_terms.hpp"
#include "api/http/routes.hpp"
#include "kv/journey.hpp"
#include "kv/request.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

enum class KeyVerb : std::uint8_t { get, put, remove, patch, add };

struct KeyRequest {
  // As the client sent them.
  KeyVerb verb = KeyVerb::get;
  kv::KeyName name;
  SharedBytes value;
  KvFields fields;
  Query parameters;

  BucketKind kind;

  // Set by decode_options().
  KvTerms terms;
  Instant deadline;
  std::optional<std::uint64_t> ttl_seconds;
  bool renew = false;
  std::int64_t by = 0;  ///< The amount of an add, unless `value` has it as a decimal.

  std::vector<std::string> warnings;  ///< Of what was sent in vain.

  /// Null if it is absent.
  const std::string* parameter(std::string_view wanted) const {
    return query_value(parameters, wanted);
  }
  bool stores_value() const { return verb != KeyVerb::get && verb != KeyVerb::remove; }
  bool keeps_ttl() const { return stores_value() && fields.ttl == "keep"; }
  bool wants_representation() const {
    return !fields.prefer.empty() && prefers(fields.prefer, "return=representation");
  }
  std::string_view stored_content_type() const;
};

/// Checks the options against the table of key_options.hpp, and parses them. `kind` must be set.
/// Problems: those of the table and of read_terms(), bad_parameter and bad_ttl.
std::optional<Problem> decode_options(KeyRequest& request, const Services& services,
                                      Instant received);
/// The part of that for the TTL, `renew` and the amount, if the request stores_value().
std::optional<Problem> decode_write_options(KeyRequest& request);

/// `problem`, or else `found` for a get and `written` for the others. A missing key is no problem.
struct KeyResult {
  std::optional<Problem> problem;
  kv::Outcome<kv::Found> found;     ///< A failure is also in `problem`.
  kv::Written written;              ///< After a failed precondition, `etag` is the current one.
  bool may_return = false;          ///< As value_may_return().
  std::string lease;                ///< That a found key is attached to.
  std::vector<std::string> missed;  ///< As kv::Members::missed.
  bool began = false;               ///< The options were accepted.
  kv::Journey journey;
};

/// It must not move while it is executed.
struct KeyOperation {
  KeyRequest request;
  KeyResult result;
  std::optional<kv::Get> read;  ///< A read that has to wait refers to it.

  /// Of the result, before the conditions and the range of a GET are applied.
  unsigned status() const;
  /// The detail of status 404.
  std::string_view absence() const;
};

}  // namespace ouro::api
