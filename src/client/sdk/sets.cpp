#include "client/sdk/sets.hpp"

#include "client/sdk/json_codec.hpp"
#include "client/sdk/transport.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace ouro::sdk {
namespace {

constexpr std::size_t request_members_max = 1000;
constexpr std::size_t request_bytes_max = 1 << 20;

}  // namespace

Outcome<std::vector<std::string>> member_bodies(std::string_view field,
                                                std::vector<std::string> members) {
  std::ranges::sort(members, [](const std::string& left, const std::string& right) {
    return left.size() != right.size() ? left.size() > right.size() : left < right;
  });
  members.erase(std::unique(members.begin(), members.end()), members.end());
  constexpr std::string_view closing = "]}";
  std::vector<std::string> bodies;
  std::size_t count = 0;
  for (const std::string& member : members) {
    const Outcome<std::string> json = encode_string(member);
    if (!json) return invalid_call("a member is not valid UTF-8");
    if (bodies.empty() || count == request_members_max ||
        bodies.back().size() + 1 + json->size() + closing.size() > request_bytes_max) {
      bodies.emplace_back("{\"").append(field).append("\":[");
      count = 0;
    }
    bodies.back().append(count++ == 0 ? "" : ",").append(*json);
  }
  for (std::string& body : bodies) body += closing;
  return bodies;
}

Outcome<Response> read_from_set(Transport& transport, std::string target) {
  Outcome<Response> response =
      transport.send({.target = std::move(target), .accepted_code = "not_found"});
  if (!response) return response.error();
  if (response->field("Ouro-Type") != "set")
    return Failure{Failure::Kind::not_applied, "wrong_type",
                   "only a bucket with type=set has members"};
  return response;
}

}  // namespace ouro::sdk
