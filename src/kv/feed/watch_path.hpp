// How a watch begins.
#pragma once

#include "kv/feed/client_feed.hpp"
#include "kv/feed/watcher.hpp"

namespace ouro::kv {

/// The watches of one event loop. Borrows what it is given.
class WatchPath final : public Watcher {
 public:
  WatchPath(Collaborators with, FeedSource& source, PageSource& pages, Coordinator& coordinator)
      : with_(with),
        source_(source),
        pages_(pages),
        coordinator_(coordinator),
        pulse_(with, source) {}

  Task<Outcome<std::unique_ptr<Feed>>> watch(Watch request) override;

 private:
  Collaborators with_;
  FeedSource& source_;
  PageSource& pages_;
  Coordinator& coordinator_;
  Pulse pulse_;
  std::size_t feeds_ = 0;
};

}  // namespace ouro::kv
