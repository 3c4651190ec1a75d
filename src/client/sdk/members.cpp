#include <ouro/sdk/members.hpp>

#include "client/sdk/json_codec.hpp"
#include "client/sdk/sets.hpp"
#include "client/sdk/transport.hpp"

namespace ouro::sdk {

Outcome<std::optional<std::string>> Members::next() {
  return pager_.next(page_, [this]() -> Outcome<std::deque<std::string>> {
    const Outcome<Response> response = read_from_set(*transport_, pager_.target(target_));
    if (!response) return response.error();
    Outcome<MembersPage> page = MembersPage();
    if (response->status != 404) page = decode_members_page(response->body);
    if (!page) return page.error();
    pager_.advance(*response, std::move(page->cursor));
    return std::move(page->members);
  });
}

}  // namespace ouro::sdk
