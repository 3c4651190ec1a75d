#include "client/sdk/creation.hpp"

#include "client/sdk/json_codec.hpp"
#include "client/sdk/target.hpp"
#include "client/sdk/transport.hpp"

#include <utility>

namespace ouro::sdk {
namespace {

/// `shards` is a minimum, because a bucket can grow.
bool satisfies_property(const std::string& property, const BucketProperties::mapped_type& present,
                        const BucketProperties::mapped_type& wanted) {
  return property == "shards" && present.index() == wanted.index() ? present >= wanted
                                                                   : present == wanted;
}

Outcome<bool> is_configured(Transport& transport, const std::string& bucket,
                            const BucketProperties& properties) {
  const Outcome<Response> response =
      transport.send({.target = bucket_path("buckets", bucket), .sends_timeout = false});
  if (!response) return response.error();
  Outcome<BucketState> state = decode_bucket(response->body);
  if (!state) return state.error();
  if (!state->configured) return false;
  // A node omits these defaults.
  for (const char* const unset : {"quota", "history", "history_mib"})
    state->properties.insert({unset, 0});
  state->properties.insert({"old_values", false});
  state->properties.insert({"aws_settings", std::string("enforce")});
  std::string others;
  for (const auto& [property, value] : properties) {
    const auto present = state->properties.find(property);
    if (present == state->properties.end() || !satisfies_property(property, present->second, value))
      others.append(others.empty() ? "" : ", ").append(property);
  }
  if (others.empty()) return true;
  return Failure{Failure::Kind::not_applied, "bucket_exists",
                 "bucket " + bucket + " exists with another value of " + others};
}

}  // namespace

Outcome<void> create_unless_configured(Transport& transport, const std::string& bucket,
                                       const BucketProperties& properties) {
  const TimePoint deadline = std::chrono::steady_clock::now() + transport.timeout();
  Outcome<std::string> body = encode_properties(properties);
  if (!body) return body.error();
  Request request{.method = "PUT",
                  .target = bucket_path("buckets", bucket),
                  .headers = {{"Content-Type", "application/json"}},
                  .body = *std::move(body),
                  .writes = true,
                  .hold = transport.attempt_timeout(),  // the node waits for the shards' leaders
                  .sends_timeout = false};
  Outcome<bool> configured = is_configured(transport, bucket, properties);
  for (unsigned conflicts = 1; configured && !*configured; ++conflicts) {
    const Outcome<Response> response = transport.send(request);
    if (response) return {};
    Failure failure = response.error();
    if (failure.status != 409) return failure;
    request.sent_before = failure.outcome_unknown();
    const bool again = is_metadata_conflict(failure) && back_off(conflicts, deadline);
    configured = is_configured(transport, bucket, properties);
    if (!again && configured && !*configured) return failure;
  }
  if (!configured) return configured.error();
  return {};
}

}  // namespace ouro::sdk
