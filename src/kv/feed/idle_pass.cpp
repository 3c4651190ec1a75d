#include "kv/feed/idle_pass.hpp"

#include "kv/feed/agreement.hpp"
#include "kv/feed/bucket_follower.hpp"
#include "kv/model/bucket_tag.hpp"
#include "kv/model/storage_key.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

constexpr Duration idle_pass_interval = std::chrono::seconds(1);

struct IdleFollower {
  std::shared_ptr<BucketFollower> follower;
  BucketTag tag = 0;
};
using IdleFollowers = std::vector<IdleFollower>;

/// The idle followers that share their clocks, by the arcs that they have yet to pass.
struct IdleGroup {
  std::shared_ptr<const cluster::View> view;
  std::set<BucketTag> tags;
  std::map<ring::Arc, IdleFollowers> arcs;
};

/// By family. A follower that has not adopted the newest view reads all its arcs when it does.
std::map<unsigned, IdleGroup> take_idle_groups(FeedContext& context) {
  const std::shared_ptr<const cluster::View> view = context.with.metadata.view();
  std::map<unsigned, IdleGroup> groups;
  for (const auto& [bucket, follower] : context.followers) {
    if (follower->view() != view) continue;
    const std::vector<ring::Arc> arcs = follower->reader().take_idle_arcs();
    if (arcs.empty()) continue;
    const IdleFollower idle{follower, bucket_tag(bucket)};
    IdleGroup& group = groups[view->bucket(bucket).family()];
    group.view = view;
    group.tags.insert(idle.tag);
    for (const ring::Arc arc : arcs) group.arcs[arc].push_back(idle);
  }
  return groups;
}

DotSet told_to_all(const IdleFollowers& followers, ring::Arc arc) {
  const SharedClock& first = followers.front().follower->told(arc);
  DotSet common = *first;
  for (const IdleFollower& idle : followers)
    if (const SharedClock& told = idle.follower->told(arc); told != first)
      common = common.intersection(*told);
  return common;
}

void leave_to_followers(IdleFollowers& followers, ring::Arc arc) {
  for (const IdleFollower& idle : followers) idle.follower->reader().make_due(arc);
  followers.clear();
}

/// Removes the followers that need nothing more of the arc. Returns whether there was any progress.
bool pass_arc(IdleFollowers& followers, const ArcTold& asked, const std::vector<ArcNews>& answers,
              std::size_t votes) {
  const bool has_quorum = !answers.empty() && answers.size() >= votes;
  Agreed agreed = has_quorum ? agree(answers, votes) : Agreed();
  if (!has_quorum || !agreed.lost.empty()) {
    leave_to_followers(followers, asked.arc);
    return true;
  }
  std::set<BucketTag> written;
  for (const std::string& name : agreed.keys)
    if (const Result<DataKey> key = parse_data_key(name)) written.insert(bucket_tag(key->bucket));
  const bool advances = !agreed.told.empty();
  const bool more = std::ranges::any_of(answers, &ArcNews::more);
  agreed.told.add(asked.told);
  const auto passed = std::make_shared<const DotSet>(std::move(agreed.told));
  for (IdleFollower& idle : std::exchange(followers, {})) {
    if (written.contains(idle.tag)) {
      idle.follower->reader().make_due(asked.arc);
      continue;
    }
    if (advances) idle.follower->reader().skip(asked.arc, passed);
    if (more) followers.push_back(std::move(idle));
  }
  return advances || !more;
}

/// Passes the first arcs of the group, as far as one request reaches.
Task<void> pass_some_arcs(FeedContext& context, unsigned family, IdleGroup& group) {
  ChangesOrder order;
  order.n = family;
  order.tags.assign(group.tags.begin(), group.tags.end());
  for (const auto& [arc, followers] : group.arcs) {
    order.arcs.push_back({arc, told_to_all(followers, arc)});
    if (order.arcs.size() == feed_arcs_at_once) break;
  }
  NewsByArc news = co_await ask_replicas(context, group.view, order);
  bool progress = false;
  for (const ArcTold& asked : order.arcs) {
    const std::size_t votes = watch_quorum(*group.view, asked.arc, family, context.with.self).votes;
    progress = pass_arc(group.arcs.at(asked.arc), asked, news[asked.arc], votes) || progress;
  }
  for (const ArcTold& asked : order.arcs) {
    IdleFollowers& waiting = group.arcs.at(asked.arc);
    if (!progress) leave_to_followers(waiting, asked.arc);
    if (waiting.empty()) group.arcs.erase(asked.arc);
  }
}

Task<void> run_idle_pass(FeedContext& context) {
  std::map<unsigned, IdleGroup> groups = take_idle_groups(context);
  for (auto& entry : groups)
    while (!entry.second.arcs.empty() && !context.source.is_closed())
      co_await pass_some_arcs(context, entry.first, entry.second);
  context.next_idle_pass = context.now() + idle_pass_interval;
}

}  // namespace

void start_idle_pass(FeedContext& context) {
  if (context.now() < context.next_idle_pass) return;
  context.next_idle_pass = Instant::max();
  context.with.nursery.spawn(run_idle_pass(context));
}

}  // namespace ouro::kv
