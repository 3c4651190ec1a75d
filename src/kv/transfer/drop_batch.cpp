#include "kv/transfer/drop_batch.hpp"

#include "kv/replica/home_state.hpp"
#include "kv/transfer/transfer_receiver.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/reply.hpp"

#include <set>
#include <utility>

namespace ouro::kv {
namespace {

template <class T>
Task<T> run_at(DropBatch::Home home, Task<T> task) {
  if (home.loop == nullptr) return task;
  return on_executor(home.loop->executor(), std::move(task));
}

}  // namespace

Task<void> DropBatch::add(ArcId arc, Home home) {
  const Status begun = co_await run_at(home, home.receiver->begin_drop(arc));
  note(begun);
  if (begun) members_.push_back({arc, home});
}

Task<Status> DropBatch::finish() {
  co_await clear_rows();
  co_await purge();
  for (const Member& member : members_) {
    const Status ended =
        co_await run_at(member.home, member.home.receiver->end_drop(member.arc, !member.failed));
    note(ended);
  }
  co_return first_error_;
}

Task<void> DropBatch::clear_rows() {
  std::set<ArcId> arcs;
  for (const Member& member : members_) arcs.insert(member.arc);
  for (Member& member : members_) {
    Result<engine::TableRanges> left =
        co_await run_at(member.home, member.home.receiver->clear_rows(member.arc, arcs));
    if (left) {
      member.to_purge = std::move(*left);
      continue;
    }
    note(left.error());
    // The next attempt needs the arc's objects to find their index rows, so no other replication
    // group may purge this token range.
    for (Member& other : members_) other.failed = other.failed || overlap(other.arc, member.arc);
  }
}

Task<void> DropBatch::purge() {
  engine::TableRanges all;
  for (const Member& member : members_) {
    if (member.failed) continue;
    for (const auto& [table, ranges] : member.to_purge)
      all[table].insert(all[table].end(), ranges.begin(), ranges.end());
  }
  if (all.empty()) co_return;
  const Home home = members_.front().home;
  const Status purged = co_await run_at(home, home.receiver->purge(std::move(all)));
  note(purged);
  if (purged) co_return;
  for (Member& member : members_) member.failed = member.failed || !member.to_purge.empty();
}

void DropBatch::note(const Status& status) {
  if (first_error_) first_error_ = status;
}

}  // namespace ouro::kv
