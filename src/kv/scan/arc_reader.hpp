// Many keys of many arcs, as R replicas of each agree on them.
#pragma once

#include "kv/replica/part.hpp"
#include "kv/request.hpp"
#include "kv/scan/coverage.hpp"
#include "kv/scan/merge_pages.hpp"
#include "kv/scan/page_source.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::kv {

/// The coordinator's side of lists and watches: asks few nodes, each for as many arcs as it holds,
/// and merges what they tell. For one request on one loop; borrows what it is given.
class ArcReader {
 public:
  struct Parts {
    Collaborators with;
    PageSource& source;  ///< This node's own.
  };
  struct Terms {
    cluster::QuorumRequest quorum{};
    /// Where fewer respond, go by those, and by the hints that fallback nodes have for the others.
    bool make_do = false;
    bool kept = false;  ///< Go by the hints in any case.
  };
  /// What a watch reads: a majority of the serving region.
  static Terms local_majority() {
    return {{cluster::Access::read, majority_of_each, 0U, cluster::Scope::local}};
  }

  ArcReader(Parts parts, Terms terms, ReplicaSurvey survey = {});
  ArcReader(const ArcReader&) = delete;  // its coverage borrows its parts
  ArcReader& operator=(const ArcReader&) = delete;

  /// Has it made do with fewer anywhere?
  bool made_do() const { return made_do_; }
  /// Was any arc Completeness::unknown?
  bool may_have_missed() const { return may_have_missed_; }

  /// The first arcs of `order` that could be read, at least one, each in full but for the last. Of
  /// `order` the arcs, the range and the bounds count; epoch and ring are those of `view`.
  /// Failures: stale_epoch (make a newer view and ask again), quorum_not_met, timeout, storage.
  Task<Outcome<std::vector<MergedArc>>> read(std::shared_ptr<const cluster::View> view,
                                             PageOrder order, Instant deadline);

  /// Those of the keys of one arc that there are.
  Task<Outcome<MergedArc>> look(std::shared_ptr<const cluster::View> view, LookOrder order,
                                Instant deadline);

  /// For an arc of family `n` that was read without records or values: reads the keys that have
  /// diverged again, and leaves in each only the entries that a GET would show.
  Task<std::optional<Failure>> resolve(std::shared_ptr<const cluster::View> view, unsigned n,
                                       MergedArc& arc, Instant deadline);

 private:
  struct Window;
  template <class Order>
  Task<std::optional<Failure>> fill(Window& window, const Order& order, Instant deadline);
  /// Nothing: a replica has stopped responding, so the window must be read without it.
  using Attempt = std::optional<std::vector<MergedArc>>;
  Task<Outcome<Attempt>> read_once(std::shared_ptr<const cluster::View> view, PageOrder order,
                                   Instant deadline);
  Task<Outcome<Attempt>> merge_window(Window& window, bool backwards, bool records,
                                      Instant deadline);
  Task<bool> add_kept(Window& window, const cluster::View& view, PageOrder order, Instant deadline);

  Parts parts_;
  Terms terms_;
  bool made_do_ = false;
  bool may_have_missed_ = false;
  Coverage coverage_;
  std::string corruption_;  // as the last replica with a corrupt copy reported it
};

}  // namespace ouro::kv
