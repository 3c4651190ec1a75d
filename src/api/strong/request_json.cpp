#include "api/strong/request_json.hpp"

#include "api/http/json_reader.hpp"
#include "api/strong/conditions.hpp"
#include "strong/model/json_edit.hpp"

#include <utility>

namespace ouro::api {

std::optional<Problem> problem_with_patch(std::string_view patch) {
  if (patch.size() > strong::strong_value_size_max)
    return Problem(413, "value_too_large",
                   "the patch has " + std::to_string(patch.size()) + " bytes; the limit is " +
                       std::to_string(strong::strong_value_size_max));
  if (auto failure = strong::check_merge_patch(patch))
    return Problem(400, "bad_body", std::move(failure->detail));
  return std::nullopt;
}

Checked<std::uint64_t> parse_lease_ttl(std::string_view body) {
  JsonReader reader(body);
  const nlohmann::json* const given = reader.find("ttl");
  if (given == nullptr || !given->is_number()) reader.fail("\"ttl\" must be a number of seconds");
  if (auto problem = reader.problem()) return *std::move(problem);
  const std::uint64_t ttl = given->is_number_unsigned() ? given->get<std::uint64_t>() : 0;
  if (ttl < 1 || ttl > strong::lease_ttl_seconds_max)
    return Problem(400, "bad_ttl",
                   "the ttl of a lease must be a whole number of seconds from 1 to " +
                       std::to_string(strong::lease_ttl_seconds_max));
  return ttl;
}

Checked<strong::Acquire> parse_acquire(std::string_view body) {
  JsonReader reader(body);
  strong::Acquire acquire;
  acquire.lease = revision_or_zero(reader.text("lease"));
  const std::uint64_t wait = reader.has("wait") ? reader.number("wait") : 0;
  if (wait > strong::lock_wait_seconds_max)
    reader.fail("\"wait\" must be from 0 to " + std::to_string(strong::lock_wait_seconds_max) +
                " seconds");
  if (auto problem = reader.problem()) return *std::move(problem);
  acquire.wait = std::chrono::seconds(wait);
  return acquire;
}

Checked<bool> parse_accept_data_loss(std::string_view body) {
  JsonReader reader(body.empty() ? "{}" : body);
  const bool accepted = reader.flag("accept_data_loss");
  if (auto problem = reader.problem()) return *std::move(problem);
  return accepted;
}

}  // namespace ouro::api
