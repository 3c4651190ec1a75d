// What one event loop does for many keys at once, put together.
#pragma once

#include "base/lane.hpp"
#include "engine/db.hpp"
#include "kv/backup/backup_path.hpp"
#include "kv/coordinator.hpp"
#include "kv/coordinator/batch_path.hpp"
#include "kv/feed/watch_path.hpp"
#include "kv/replica/part.hpp"
#include "kv/scan/list_path.hpp"
#include "kv/scan/page_source.hpp"
#include "kv/scan/query_path.hpp"

namespace ouro::kv {

/// Batches, lists and watches for clients, and their part for other nodes. Borrows what it is
/// given.
class ManyKeys {
 public:
  struct Parts {
    Collaborators with;
    Coordinator& coordinator;  ///< Of single keys.
    engine::Db& db;
    Lane& lane;             ///< Runs jobs concurrently, in any order.
    std::uint64_t run = 0;  ///< Names this loop in this run of the node. Not 0.
    const HintReader& hints;
    Boot boot = 0;
  };
  explicit ManyKeys(Parts parts)
      : source_({parts.db,
                 parts.lane,
                 parts.with.metadata,
                 parts.with.loop.clock(),
                 parts.with.self,
                 {},
                 &parts.with.reader.rebuilding()}),
        batches_(parts.with.loop.clock(), parts.with.nursery, parts.with.loop.queue()),
        surveyor_({parts.with, parts.db, parts.lane, parts.hints, parts.boot}),
        lists_({parts.with, source_, batches_, surveyor_, page_permits_}, parts.coordinator),
        queries_({parts.with, source_, batches_, surveyor_, page_permits_}),
        changes_({parts.db, parts.lane, parts.with.metadata, parts.with.loop.clock(),
                  parts.with.self, parts.run, &parts.with.homes}),
        watches_(parts.with, changes_, source_, parts.coordinator),
        backups_({parts.with, source_, parts.db, parts.lane}) {}

  Batcher& batcher() { return batches_; }
  Lister& lister() { return lists_; }
  Querier& querier() { return queries_; }
  Watcher& watcher() { return watches_; }
  BackupPath& backup_source() { return backups_; }
  PageSource& page_source() { return source_; }
  Surveyor& surveyor() { return surveyor_; }
  FeedSource& feed_source() { return changes_; }

  /// Nobody waits for changes any more. Before the nursery is closed.
  void close() { changes_.close(); }

 private:
  PageSource source_;
  BatchPath batches_;
  Surveyor surveyor_;
  LoopSemaphore page_permits_{long_pages_at_once * long_page_permits, waiting_pages_max};
  ListPath lists_;
  QueryPath queries_;
  FeedSource changes_;
  WatchPath watches_;
  BackupPath backups_;
};

}  // namespace ouro::kv
