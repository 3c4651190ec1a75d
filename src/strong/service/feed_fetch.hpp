// What a feed reads by itself: the keys of its first copy, and events that the subscription's
// buffer lacks.
#pragma once

#include "strong/model/copy_page.hpp"
#include "strong/model/cursors.hpp"
#include "strong/service/log_survey.hpp"
#include "strong/service/subscription.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::strong {

/// One step, shared by a feed and the task that runs it.
struct FeedFetch {
  /// The events that follow a place.
  struct Gap {
    EventFanout::Place place{};
    std::optional<Events> events{};  ///< With the feed's prefix only.
  };

  std::string prefix{};
  /// If there are none, the page at `cursor` is read. If its copy has not begun, a cut is taken
  /// first. If that is lost or old, `cursor` goes on without it.
  std::vector<Gap> gaps{};
  Cursor cursor{};
  Timer* waiter = nullptr;  ///< Woken at the end. Null once the feed is gone.
  bool resolves = false;    ///< The feed reports resolved stamps.

  bool done = false;
  std::optional<CopyPage> page{};
  ShardPolls after_page{};           ///< Without a cut: positions that the page is not ahead of.
  std::optional<Failure> failure{};  ///< Final for the feed.
};

/// Waits for its turn among the subscription's fetches, and retries until it has a page or at least
/// one gap's events. None of its calls waits for a change.
Task<void> run_fetch(std::shared_ptr<Subscription> subscription, std::shared_ptr<FeedFetch> fetch,
                     Instant deadline);

/// The failure of a fetch whose turn did not come.
Failure too_many_fetches();

Change feed_change(KeyEvent event, const EventGroup& group);

/// The failure of Watch::recent_only, if one of the values was written before `oldest`.
std::optional<Failure> check_value_age(const Events& events, Stamp oldest);

}  // namespace ouro::strong
