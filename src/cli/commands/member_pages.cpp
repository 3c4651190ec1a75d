#include "cli/commands/member_pages.hpp"

#include "cli/commands/scans.hpp"
#include "cli/commands/type_hints.hpp"
#include "cli/interchange/batch_client.hpp"
#include "cli/response_parser.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

bool is_member_page(const Json& page) {
  if (!page.is_object() || !page.contains("members") || !page.at("members").is_array())
    return false;
  return std::ranges::all_of(page.at("members"),
                             [](const Json& member) { return member.is_string(); });
}

}  // namespace

std::string with_query_parameter(std::string target, const char* name, const std::string& value) {
  const char separator = !target.contains('?') ? '?' : '&';
  target.append(1, separator).append(name).append("=").append(percent_encode(value, false));
  return target;
}

Result<client::Answer> for_each_member(client::Client& client, const Reach& reach,
                                       const std::string& first_target, sdk::Pager& pager,
                                       const std::function<bool(const std::string&)>& each) {
  BatchClient pages(client, reach.timeout_ms);
  while (true) {
    Result<client::Answer> answer =
        pages.send({"GET", pager.target(first_target), {{"Ouro-Type", "set"}}});
    if (!answer) return answer;
    // A node that ignores Ouro-Type responds with the key's value, which can look like a page.
    const bool was_read = answer->status < 400 || answer->status == 404;
    if (was_read && bucket_type_of(*answer) != "set") {
      answer->status = 409;
      answer->code = "wrong_type";
      answer->detail = "only sets have members";
    }
    if (answer->status == 404) pager.advance(*answer, {});
    if (!answer->ok()) return answer;
    const Json page = parse_response(answer->body);
    if (!is_member_page(page))
      return Error{ErrorCode::corruption, "cannot parse the members in the node's response"};
    pager.advance(*answer, cursor_after(page));
    for (const Json& member : page.at("members"))
      if (!each(member.get_ref<const std::string&>())) return answer;
    if (!pager.more()) return answer;
  }
}

}  // namespace ouro::cli
