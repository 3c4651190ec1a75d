#include <ouro/sdk/scan.hpp>

#include "client/sdk/json_codec.hpp"
#include "client/sdk/transport.hpp"

namespace ouro::sdk {

Outcome<std::optional<Item>> Scan::next() {
  return pager_.next(page_, [this]() -> Outcome<std::deque<Item>> {
    const Outcome<Response> response = transport_->send({.target = pager_.target(target_)});
    if (!response) return response.error();
    Outcome<ScanPage> page = decode_scan_page(response->body);
    if (!page) return page.error();
    pager_.advance(*response, std::move(page->cursor));
    if (since_.empty()) since_ = std::move(page->since);
    return std::move(page->items);
  });
}

}  // namespace ouro::sdk
