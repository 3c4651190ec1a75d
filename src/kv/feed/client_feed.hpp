// What one client of a watched bucket is told.
#pragma once

#include "kv/feed/agreement.hpp"
#include "kv/feed/feed_cursor.hpp"
#include "kv/feed/news_round.hpp"
#include "kv/feed/pulse.hpp"
#include "kv/feed/watcher.hpp"
#include "kv/scan/arc_reader.hpp"

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>
#include "kv/feed/cursor_issuer.hpp"

namespace ouro::kv {

/// Keeps for each arc the clock that the client was told of. "What is new?" is asked of all
/// replicas, whoever they are by then; the answer is the keys of the writes that are not in it. So
/// the dot logs of the replicas are the client's queue, and there is no other.
class ClientFeed final : public Feed {
 public:
  struct Parts {
    Collaborators with;
    Pulse& pulse;
    FeedSource& source;       ///< This node's own,
    PageSource& pages;        ///< and this.
    std::size_t& feed_count;  ///< Of the loop.
    Coordinator& coordinator;
  };
  /// The bucket is watched.
  ClientFeed(Parts parts, const Watch& request, std::shared_ptr<const cluster::View> view);
  ~ClientFeed() override;

  /// The position that a client's token stands for; see CursorIssuer::resolve().
  Task<Outcome<FeedCursor>> resolve(std::string token, Instant deadline);
  /// The client knows what the cursor says; of an empty one nothing: all keys come first.
  void begin(const FeedCursor& cursor);
  /// The client knows all up to now. Failure if it cannot be found out before `deadline`.
  Task<std::optional<Failure>> begin_now(Instant deadline);
  /// After begin(): whether changes since the cursor were trimmed.
  Task<bool> is_too_old(Instant deadline);

  Task<Changes> next(Instant deadline) override;
  Task<Outcome<std::string>> cursor(Instant deadline) override;
  void wake() override;

 private:
  struct Arc {
    DotSet told;
    bool listed = true;    ///< False: the keys that there are come first,
    std::string position;  ///< from this one on.
    DotSet listed_since;   ///< What the first page of them had seen.
    Instant lost_since{};  ///< Changes that nobody names are missing since then.
  };
  using Arcs = std::map<ring::Arc, Arc>;

  std::vector<ring::Arc> wanted_arcs() const;
  FeedCursor told() const;
  void resume_listing(const FeedCursor& cursor);
  bool all_listed() const;
  std::string end_of_watch();
  void take_due();
  Task<void> list_some();
  Task<void> tell_some();
  Task<bool> tell(ring::Arc id, const std::vector<ArcNews>& answers);
  bool settle_lost(Arc& arc, const DotSet& lost, bool all_answered);
  ChangeEvent event_of(MergedKey key, const DotSet& seen) const;
  void retry(ring::Arc arc);
  Instant now() const { return parts_.with.loop.clock().now(); }
  std::uint64_t seconds_now() const { return parts_.with.loop.clock().wall() / 1'000'000; }

  Parts parts_;
  std::string bucket_, prefix_;
  std::shared_ptr<const cluster::View> view_;
  cluster::BucketProperties properties_;
  Pulse::Listener listener_;
  CursorIssuer issuer_;
  Arcs arcs_;
  std::set<ring::Arc> due_;
  std::map<ring::Arc, Instant> later_;  // looked at again then
  Changes pending_;
  bool late_ = false;  // the log may have been trimmed since the client's cursor
  bool stopped_ = false;
};

}  // namespace ouro::kv
