#include "engine/memtable/page_pool.hpp"

#include <algorithm>
#include <new>
#include <utility>

namespace ouro::engine {
namespace {

// Also where the system has no huge page to give and serves normal ones.
void touch(Pages& pages) {
  for (std::size_t at = 0; at < pages.size(); at += Pages::page_bytes()) {
    volatile char* const byte = pages.data() + at;
    *byte = 0;
  }
}

}  // namespace

PagePool::PagePool(std::size_t memtable_bytes, std::function<void()> ask)
    : most_(memtable_bytes / 4 / Pages::huge_page_bytes), ask_(std::move(ask)) {}

Pages PagePool::take() {
  Pages pages;
  bool ask = false;
  {
    const std::lock_guard lock(mutex_);
    if (ready_.empty()) {
      wanted_ = std::min(most_, std::max<std::size_t>(2, 2 * wanted_));
    } else {
      pages = std::move(ready_.back());
      ready_.pop_back();
    }
    ask = !asked_ && ready_.size() < wanted_;
    asked_ = asked_ || ask;
  }
  if (ask) ask_();
  return pages.data() != nullptr ? std::move(pages)
                                 : Pages(Pages::huge_page_bytes, Pages::Kind::huge);
}

void PagePool::give(Pages pages) {
  const std::lock_guard lock(mutex_);
  if (ready_.size() < wanted_) ready_.push_back(std::move(pages));
}

bool PagePool::is_short() {
  const std::lock_guard lock(mutex_);
  asked_ = ready_.size() < wanted_;
  return asked_;
}

void PagePool::fill() {
  while (is_short()) {
    try {
      Pages pages(Pages::huge_page_bytes, Pages::Kind::huge);
      touch(pages);
      give(std::move(pages));
    } catch (const std::bad_alloc&) {
      return;  // whoever needs memory will say so
    }
  }
}

}  // namespace ouro::engine
