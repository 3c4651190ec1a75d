#include <ouro/sdk/members.hpp>

#include "client/sdk/json_codec.hpp"
#include "client/sdk/sets.hpp"
#include "client/sdk/target.hpp"

namespace ouro::sdk {

Outcome<std::optional<std::string>> Members::next() {
  while (page_.empty() && more_) {
    std::string target = target_;
    add_parameter(target, "cursor", cursor_);
    const Outcome<std::optional<std::string>> body =
        read_from_set(*transport_, std::move(target), &missed_);
    if (!body) return body.error();
    Outcome<MembersPage> page = MembersPage();
    if (*body) page = decode_members_page(**body);
    if (!page) return page.error();
    page_ = std::move(page->members);
    more_ = page->more;
    cursor_ = std::move(page->cursor);
  }
  if (page_.empty()) return std::optional<std::string>();
  std::optional<std::string> member = std::move(page_.front());
  page_.pop_front();
  return member;
}

}  // namespace ouro::sdk
