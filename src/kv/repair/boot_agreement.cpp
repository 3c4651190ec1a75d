#include "kv/repair/boot_agreement.hpp"

#include "base/hash.hpp"
#include "kv/model/closed_boots.hpp"
#include "kv/model/partial_record.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {
namespace {

using Word = Result<std::uint64_t>;

// Of all keys with a rest and what that is; 0 if there are none. `only`: other dots do not count.
Word hash_rests(engine::Db& db, ArcId arc, const std::optional<DotSet>& only,
                const Passed& passed) {
  const std::string prefix = rest_prefix(arc);
  const auto rows = db.scan(clocks_table, {prefix, prefix_end(prefix)});
  std::uint64_t sum = 0;
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<std::string_view> key = parse_rest_key(rows->key());
    if (!key) return key.error();
    const auto record = db.get(data_table, *key, {.body = no_bytes});
    if (!record) return record.error();
    if (!*record) continue;
    const Result<Object> object = decode_any_record(**record);
    if (!object) return object.error();
    DotSet rest = only ? object->rest.intersection(*only) : object->rest;
    rest.subtract(passed.dead_for(*key));  // only owners that have rewritten the key have done so
    if (!rest.empty()) sum += hash64(*key, rest.hash()) | 1;
  }
  if (const Status status = rows->status(); !status) return status.error();
  return sum;
}

// Of the sealed dots that only the stream record has, range by range; 0 if there are none. It is
// part of the closing digest, so that watches notice writes that no dot log has named.
std::uint64_t hash_record(ArcId arc, const Passed& record, const DotSet& seen,
                          const DotSet& boots) {
  std::uint64_t sum = 0;
  for (const Stretch& stretch : record_beyond(arc, record, seen)) {
    const DotSet sealed = stretch.clock.intersection(boots);
    // The terms of adjacent ranges with equal dots cancel, so the sum ignores how they are split.
    if (!sealed.empty())
      sum += hash64(stretch.end, sealed.hash()) - hash64(stretch.start, sealed.hash());
  }
  return sum;
}

Word count_hints(engine::Db& db) {
  const auto rows = db.scan(hints_table, {});
  rows->seek_to_first();
  if (const Status status = rows->status(); !status) return status.error();
  return rows->valid() ? std::uint64_t{1} : std::uint64_t{0};
}

}  // namespace

Task<Word> BootAgreement::rests_of(ArcId arc, std::optional<DotSet> only) {
  if (parts_.home.state().settled(arc)) co_return std::uint64_t{0};
  if (!parts_.home.state().log_is_whole(arc))
    co_return Error{ErrorCode::busy,
                    "the markers of the arc's unsettled keys are still being written"};
  auto work = [&db = parts_.db, arc, only = std::move(only),
               passed = parts_.home.streams().passed(arc)] {
    return hash_rests(db, arc, only, passed);
  };
  auto hashing = on_lane<std::uint64_t>(parts_.lane, std::move(work));
  co_return co_await std::move(hashing);
}

Task<Result<Agreement>> BootAgreement::agree(DotSet boots) {
  Agreement agreement;
  auto counting =
      on_lane<std::uint64_t>(parts_.lane, [&db = parts_.db] { return count_hints(db); });
  const Word hints = co_await std::move(counting);
  if (!hints) co_return hints.error();
  agreement.keeps_hints = *hints > 0 || !arcs_.left(*arcs_.view()).empty();
  const std::vector<ArcId> arcs = arcs_.ids();
  for (const ArcId arc : arcs) {
    const Passed record = parts_.home.streams().record_of(arc);
    const Result<DotSet> clock = co_await parts_.home.streams().durable_clock(arc);
    if (!clock) co_return clock.error();
    // Under replication lag, the other dots of residual contexts differ all the time.
    std::optional<DotSet> sealed;
    if (arcs_.view()->has_regions()) sealed = boots.difference(*clock);
    const Word rests = co_await rests_of(arc, std::move(sealed));
    if (!rests) co_return rests.error();
    const std::uint64_t seen = clock->intersection(boots).hash();
    agreement.arcs.push_back({arc, seen + hash_record(arc, record, *clock, boots), *rests});
    const OwnedArc* const owned = arcs_.find(arc);
    if (*rests != 0 && owned != nullptr) rests_wanted_[arc] = owned->readers;
  }
  co_return agreement;
}

void BootAgreement::start_round(Nursery& nursery) {
  if (!std::exchange(closing_boots_, true)) nursery.spawn(close_boots());
}

// Arc by arc, each durably. One that is not as all owners were gets them with another's clock.
Task<void> BootAgreement::close_boots() {
  std::shared_ptr<const cluster::State> state;
  if (parts_.administration != nullptr) state = parts_.administration->state();
  const bool due = state && state->closing.closed.at != closed_at_;
  Status taken;
  if (due) taken = co_await take_closed(state->closing.closed);
  status_ = taken;
  if (due && taken && !stopping_) closed_at_ = state->closing.closed.at;
  closing_boots_ = false;
}

Task<Status> BootAgreement::take_closed(const cluster::ClosedBoots& closed) {
  const DotSet boots = dots_of(closed.up_to);
  // Of arcs that were cut in two since, each half has what the whole had.
  const std::uint32_t arc_count = arcs_.view()->ring().arc_count();
  const std::uint32_t halves = arc_count / closed.arcs;
  if (halves == 0) co_return Error{ErrorCode::busy, "the number of arcs is changing"};
  Status all;
  for (const cluster::ArcDigest& digest : closed.digests) {
    for (std::uint32_t half = 0; half < halves && !stopping_; ++half) {
      const ArcId arc{digest.arc * halves + half, digest.n, arc_count};
      if (arcs_.find(arc) == nullptr) continue;
      std::uint64_t of_clock = digest.hash;
      if (const Passed record = parts_.home.streams().record_of(arc); !record.empty())
        of_clock -=
            hash_record(arc, record, parts_.home.state().arcs.find(arc)->second.seen, boots);
      const Status taken = co_await parts_.home.upkeep().close_boots(arc, boots, of_clock);
      if (!taken) all = taken;
    }
  }
  co_return all;
}

}  // namespace ouro::kv
