#include "strong/model/copy_page.hpp"

#include "base/check.hpp"

#include <iterator>
#include <utility>

namespace ouro::strong {

std::size_t value_bytes_of(const Change& change) {
  return (change.value ? change.value->bytes.size() : 0) +
         (change.old ? change.old->value.bytes.size() : 0);
}

CopyPage::CopyPage(Page page, bool values, WallTime now) {
  check(!page.more || !page.items.empty());
  if (page.more) end_ = page.items.back().key + '\0';
  for (Listed& item : page.items) {
    Value& value = item.value;
    Change put{.key = std::move(item.key), .etag = value.etag, .leased = value.lease != 0};
    if (value.ttl_ms != 0 && !put.leased) put.expires = now + value.ttl_ms * 1000;
    if (values)
      put.value =
          EventValue{std::move(value.content_type), std::move(value.bytes), std::move(value.meta)};
    replay(put);
  }
}

void CopyPage::replay(const Change& change) {
  if (end_ && change.key >= *end_) return;
  if (const auto replaced = puts_.extract(change.key)) bytes_ -= value_bytes_of(replaced.mapped());
  if (!change.exists) return;
  Change put{change.key, true, change.etag, {}, change.value, change.expires, change.leased};
  bytes_ += value_bytes_of(put);
  puts_.emplace(change.key, std::move(put));
  while (puts_.size() > keys_max || bytes_ - value_bytes_of(puts_.rbegin()->second) >= bytes_max) {
    const auto last = puts_.extract(std::prev(puts_.end()));
    bytes_ -= value_bytes_of(last.mapped());
    end_ = last.key();
  }
}

void CopyPage::append_to(std::vector<Change>& changes) const {
  for (const auto& [key, put] : puts_) changes.push_back(put);
}

}  // namespace ouro::strong
