// How a watch begins.
#pragma once

#include "kv/coordinator.hpp"
#include "kv/feed/feed_context.hpp"
#include "kv/feed/watcher.hpp"

namespace ouro::kv {

/// The watches of one event loop. Borrows what it is given.
class WatchPath final : public Watcher {
 public:
  WatchPath(Collaborators with, FeedSource& source, PageSource& pages, Coordinator& coordinator)
      : context_{with, source, pages, ValueReader(with, coordinator)}, coordinator_(coordinator) {}

  Task<Outcome<std::unique_ptr<Feed>>> watch(Watch request) override;

 private:
  FeedContext context_;
  Coordinator& coordinator_;
};

}  // namespace ouro::kv
