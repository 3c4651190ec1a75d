#include <ouro/sdk/scan.hpp>

#include "client/sdk/json_codec.hpp"
#include "client/sdk/target.hpp"
#include "client/sdk/transport.hpp"

namespace ouro::sdk {

Outcome<std::optional<Item>> Scan::next() {
  while (page_.empty() && more_) {
    Request request{.target = target_};
    add_parameter(request.target, "cursor", cursor_);
    const Outcome<Response> response = transport_->send(request);
    if (!response) return response.error();
    Outcome<ScanPage> page = decode_scan_page(response->body);
    if (!page) return page.error();
    page_ = std::move(page->items);
    more_ = page->more;
    cursor_ = std::move(page->cursor);
    if (missed_.empty()) missed_ = response->field("Ouro-Missed");
    if (since_.empty()) since_ = std::move(page->since);
  }
  if (page_.empty()) return std::optional<Item>();
  std::optional<Item> item = std::move(page_.front());
  page_.pop_front();
  return item;
}

}  // namespace ouro::sdk
