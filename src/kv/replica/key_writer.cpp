#include "kv/replica/key_writer.hpp"

#include "base/check.hpp"
#include "engine/reserve.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/text_record.hpp"
#include "kv/replica/row_search.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <exception>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// Of one group at a time. More would fill the queue for the disk, which client reads share.
constexpr std::size_t disk_reads_max = 8;

/// Does the frame bring what this replica had missed? One that names no write is the state that a
/// read has found.
bool repairs(const AddressedFrame& told, const Object& before, const Object& after) {
  return (told.late || told.frame.names.empty()) && !same(before, after);
}

/// Computes the change's index rows, unless it has them, and returns their size.
std::size_t derive_rows(const HomeState& state, HomeState::Changed& change) {
  std::optional<RowChanges>& rows = change.draft.rows;
  if (!rows)
    rows = state.row_changes(change.key->first, change.key->second, change.draft.object.live);
  return rows->bytes();
}

Error begun_too_late() {
  return {ErrorCode::timeout, "the request timed out before the write was started"};
}

/// Of a write whose key could not be read: it was not begun, which error io would leave open.
/// Error unsupported would say that the write is too large for an index.
Error not_begun(Error error) {
  if (error.code == ErrorCode::io || error.code == ErrorCode::unsupported)
    error.code = ErrorCode::corruption;
  return error;
}

}  // namespace

/// What is common to a write and a frame.
struct KeyWriter::Member {
  ArcId arc;
  Epoch epoch = never_stale;
  Instant deadline;
  engine::Durability durability = engine::Durability::disk;
  std::size_t bytes = 0;     ///< Of the values that it brings.
  std::optional<Hold> hold;  ///< Empty if nothing is stored here, and once the member has ended.
  Status status;
  ByteSlice slice = no_bytes;      ///< Whole once the change is known to need the old values.
  Folding folding = Folding::off;  ///< A frame: whether its document is folded.
  bool only_rows = false;          ///< It needs them only to compute their index rows.
  bool announced = false;          ///< A write: reported when it was queued.
  bool repairs = false;            ///< A frame: it brings what this replica had missed.

  /// Whether a search for the index rows can take the place of values that failed to load.
  bool can_search_after(const Error& error) const {
    return only_rows && (error.code == ErrorCode::corruption || error.code == ErrorCode::io);
  }
};

class KeyWriter::Group {
 public:
  explicit Group(std::size_t size) : members(size), open(size) {}
  virtual ~Group() = default;

  /// Checks a member before the gate does.
  virtual Status precheck(const Member& /*member*/, Instant /*now*/) { return {}; }
  /// Returns whether the member has added a change.
  virtual Result<bool> decide(std::size_t index, Changes& changes) = 0;
  virtual void queued(std::span<const std::size_t> /*indexes*/) {}
  /// Their status is final.
  virtual void ended(std::span<const std::size_t> indexes) = 0;
  /// All have ended.
  virtual void completed() = 0;

  std::optional<UnderWay> counted;
  std::vector<Member> members;
  std::size_t open;  ///< Members that have not ended.
  asio::any_io_executor executor;
  std::size_t disk_reads = 0;  ///< In progress.
  std::vector<std::size_t>
      unread;  ///< Members that wait for their turn to read, from `next_unread` on.
  std::size_t next_unread = 0;
};

class KeyWriter::WriteGroup final : public Group {
 public:
  WriteGroup(KeyWriter& writer, std::vector<LocalWrite> writes, ProgressHandler progress,
             std::move_only_function<void()> done)
      : Group(writes.size()),
        writer_(writer),
        writes_(std::move(writes)),
        progress_(std::move(progress)),
        done_(std::move(done)),
        results_(writes_.size()) {
    for (std::size_t i = 0; i < writes_.size(); ++i) {
      LocalWrite& write = writes_[i];
      Member& member = members[i];
      member.arc = write.arc;
      member.epoch = write.epoch;
      member.deadline = write.deadline;
      member.durability = write.terms.durability;
      if (write.elsewhere) continue;
      member.bytes = write.value ? size_of(*write.value) : 0;
      for (const Sibling& value : write.newer_values) member.bytes += size_of(value);
      member.hold.emplace(writer.state_, std::move(write.data_key));
    }
  }

  Status precheck(const Member& member, Instant now) override {
    LocalWrite& write = writes_[static_cast<std::size_t>(&member - members.data())];
    write.lateness.overdue =
        write.not_after != 0 && write.time && write.time->by(now).latest > write.not_after;
    if (write.lateness.overdue) {
      if (writer_.parts_.statistics != nullptr) writer_.parts_.statistics->late_writes.add();
      return begun_too_late();
    }
    // Unlike the gate's busy, this error makes the origin try every other replica.
    return member.hold ? writer_.parts_.reader.rebuilding().check(member.arc) : Status();
  }

  Result<bool> decide(std::size_t index, Changes& changes) override {
    const std::optional<Hold>& hold = members[index].hold;
    Result<Coordinated> result =
        hold ? writer_.rules_.write_key(writes_[index], hold->key(), changes)
             : writer_.rules_.coordinate_elsewhere(writes_[index]);
    if (!result) return result.error();
    results_[index] = std::move(*result);
    return hold.has_value();
  }

  void queued(std::span<const std::size_t> indexes) override {
    std::vector<WriteProgress> reports;
    for (const std::size_t i : indexes) {
      // While a part is pending, the frame vouches for what is not durable yet.
      if (!writes_[i].replicated || writer_.state_.arcs[writes_[i].arc].parts != 0) continue;
      members[i].announced = true;
      reports.reserve(indexes.size());
      reports.push_back({i, std::exchange(results_[i], std::nullopt)});
    }
    if (!reports.empty()) progress_(std::move(reports));
  }

  void ended(std::span<const std::size_t> indexes) override {
    std::vector<WriteProgress> reports;
    reports.reserve(indexes.size());
    for (const std::size_t i : indexes) {
      const Status& status = members[i].status;
      if (!status) results_[i].reset();
      reports.push_back(
          {i, std::move(results_[i]), status, members[i].announced, writes_[i].lateness});
    }
    progress_(std::move(reports));
  }

  void completed() override {
    if (done_) done_();
  }

 private:
  KeyWriter& writer_;
  std::vector<LocalWrite> writes_;
  ProgressHandler progress_;
  std::move_only_function<void()> done_;
  std::vector<std::optional<Coordinated>> results_;  // until they are reported
};

class KeyWriter::FrameGroup final : public Group {
 public:
  FrameGroup(KeyWriter& writer, std::vector<AddressedFrame> frames, engine::Durability durability,
             FramesHandler done)
      : Group(frames.size()),
        writer_(writer),
        frames_(std::move(frames)),
        results_(frames_.size()),
        done_(std::move(done)) {
    for (std::size_t i = 0; i < frames_.size(); ++i) {
      Member& member = members[i];
      member.arc = frames_[i].arc;
      member.epoch = frames_[i].epoch;
      member.deadline = frames_[i].deadline;
      member.durability = durability;
      member.bytes = bytes_of(frames_[i].frame);
      if (is_folded(frames_[i].frame.live)) member.folding = Folding::on;
      member.hold.emplace(writer.state_, std::move(frames_[i].data_key));
    }
  }

  Result<bool> decide(std::size_t index, Changes& changes) override {
    Member& member = members[index];
    AddressedFrame& told = frames_[index];
    const auto key = member.hold->key();
    if (writer_.rules_.merge_folded_frame(told, key, changes)) return true;
    check(unfold(told.frame.live) && unfold(key->second.object.live));  // both were validated
    results_[index].context = writer_.rules_.check_frame(told, key);
    Result<bool> changed = writer_.rules_.merge_frame(told, key, member.durability, changes);
    if (!changed || !*changed) return changed;
    member.repairs = repairs(told, key->second.object, changes.all().back().draft.object);
    return true;
  }

  void ended(std::span<const std::size_t> indexes) override {
    for (const std::size_t i : indexes)
      if (members[i].status && members[i].repairs)
        writer_.state_.repaired.note(members[i].hold->key()->first, writer_.parts_.clock.wall());
  }

  void completed() override {
    for (std::size_t i = 0; i < members.size(); ++i)
      results_[i].status = std::move(members[i].status);
    done_(std::move(results_));
  }

 private:
  KeyWriter& writer_;
  std::vector<AddressedFrame> frames_;
  std::vector<FrameResult> results_;  // without their statuses, which the members have
  FramesHandler done_;
};

/// Where a batch ends.
struct KeyWriter::Cut {
  std::size_t end = 0;
  bool full = false;  ///< Because of batch_bytes_max.
};

void KeyWriter::start_writes(std::vector<LocalWrite> writes, const asio::any_io_executor& executor,
                             ProgressHandler progress, std::move_only_function<void()> done) {
  start(
      std::make_shared<WriteGroup>(*this, std::move(writes), std::move(progress), std::move(done)),
      executor);
}

Task<void> KeyWriter::coordinate_all(std::vector<LocalWrite> writes, ProgressHandler progress) {
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  auto waiting = await_reply<bool>([&](Reply<bool> reply) {
    start_writes(std::move(writes), executor, std::move(progress),
                 [done = std::move(reply)]() mutable { done(true); });
  });
  co_await std::move(waiting);
}

Task<Result<Coordinated>> KeyWriter::coordinate(LocalWrite write) {
  Result<Coordinated> result = Coordinated();
  ProgressHandler progress = [&result](std::vector<WriteProgress> reports) {
    WriteProgress& report = reports.front();
    if (report.coordinated) result = std::move(*report.coordinated);
    if (report.status && !*report.status) result = report.status->error();
  };
  std::vector<LocalWrite> one;
  one.push_back(std::move(write));
  co_await coordinate_all(std::move(one), std::move(progress));
  co_return result;
}

void KeyWriter::start_frames(std::vector<AddressedFrame> frames, engine::Durability durability,
                             const asio::any_io_executor& executor, FramesHandler done) {
  start(std::make_shared<FrameGroup>(*this, std::move(frames), durability, std::move(done)),
        executor);
}

Task<std::vector<FrameResult>> KeyWriter::apply_all(std::vector<AddressedFrame> frames,
                                                    engine::Durability durability) {
  using Results = std::vector<FrameResult>;
  const asio::any_io_executor executor = co_await asio::this_coro::executor;
  auto waiting = await_reply<Results>([&](Reply<Results> reply) {
    start_frames(std::move(frames), durability, executor, std::move(reply));
  });
  co_return co_await std::move(waiting);
}

Task<Status> KeyWriter::apply(AddressedFrame told, engine::Durability durability) {
  std::vector<AddressedFrame> one;
  one.push_back(std::move(told));
  const std::vector<FrameResult> results = co_await apply_all(std::move(one), durability);
  co_return results.front().status;
}

void KeyWriter::start(const Run& run, const asio::any_io_executor& executor) {
  const std::size_t size = run->members.size();
  if (size == 0) return run->completed();
  if (state_.under_way + size > HomeState::under_way_max) {
    for (std::size_t i = 0; i < size; ++i) {
      run->members[i].status = state_.too_busy();
      finish(run, std::span(&i, 1));
    }
    return;
  }
  run->counted.emplace(state_, size);
  run->executor = executor;
  advance(run, 0, size);
}

/// Queues the members from `begin` to `end`, in as few batches as possible.
void KeyWriter::advance(const Run& run, std::size_t begin, std::size_t end) {
  // A full disk rejects a batch as a whole, so a delete must not share one with a put.
  const bool singly = end - begin > 1 && engine::reserve_of(parts_.db).in_use;
  while (begin < end) {
    const std::uint64_t partings = state_.partings;
    const unsigned bits = state_.bits;
    Cut cut = admit(*run, begin, singly ? begin + 1 : end);
    // Admitting one member has cut or parted arcs, which may include those of earlier members.
    if (state_.partings != partings || state_.bits != bits) continue;
    if (commit(run, begin, cut, end) && cut.full) return;
    begin = cut.end;
  }
}

/// Loads and admits the members of the next batch, which are at least one, and sets their status.
KeyWriter::Cut KeyWriter::admit(Group& group, std::size_t begin, std::size_t end) {
  const std::uint64_t batch = ++batches_;
  const Instant now = parts_.clock.now();
  std::size_t bytes = 0;
  for (std::size_t i = begin; i < end; ++i) {
    Member& member = group.members[i];
    member.status = admit(group, member, now);
    if (!member.status || !member.hold) continue;
    HomeState::KeyState& key = member.hold->key()->second;
    if (std::exchange(key.batch, batch) == batch) return {i, false};
    const std::size_t stored = member.bytes + bytes_of(key.object);
    if (bytes > 0 && bytes + stored > batch_bytes_max) return {i, true};
    bytes += stored;
  }
  return {end, false};
}

Status KeyWriter::admit(Group& group, Member& member, Instant now) {
  if (now >= member.deadline) return begun_too_late();
  if (member.hold)
    if (const Status loaded =
            gate_.load_now(member.arc, member.hold->key(), member.slice, member.folding);
        !loaded)
      return not_begun(loaded.error());
  if (Status fit = group.precheck(member, now); !fit) return fit;
  // After loading, not before: a change that a clock read on this loop does not show is not let in.
  return gate_.admit(member.arc, member.epoch);
}

/// Group::decide() for an admitted member. Loads the key's values if the rules turn out to need
/// them.
Result<bool> KeyWriter::decide(Group& group, std::size_t index, Changes& changes) {
  Member& member = group.members[index];
  if (!member.status) return member.status.error();
  Result<bool> decided = group.decide(index, changes);
  if (decided || decided.error().code != ErrorCode::would_block) return decided;
  check(member.hold.has_value() && !member.slice.is_whole());
  member.slice = {};
  member.only_rows = rules_.needs_only_rows();
  if (const Status loaded = gate_.load_now(member.arc, member.hold->key()); !loaded)
    return member.can_search_after(loaded.error()) ? decided.error() : not_begun(loaded.error());
  return group.decide(index, changes);
}

/// Decides and queues the batch from `begin` to `cut`. Returns whether anything was queued. If the
/// batch is full, its completion then continues with the members up to `end`. Moves `cut` back
/// if the rows of indexes fill the batch.
bool KeyWriter::commit(const Run& run, std::size_t begin, Cut& cut, std::size_t end) {
  Group& group = *run;
  Changes changes(state_);
  changes.reserve(cut.end - begin);
  auto durability = engine::Durability::memory;
  std::vector<std::size_t> changed, ended, cold;
  changed.reserve(cut.end - begin);
  std::size_t row_bytes = 0;
  for (std::size_t i = begin; i < cut.end; ++i) {
    Member& member = group.members[i];
    const Result<bool> changes_key = decide(group, i, changes);
    if (!changes_key) {
      member.status = changes_key.error();
      (member.status.error().code == ErrorCode::would_block ? cold : ended).push_back(i);
      continue;
    }
    (*changes_key ? changed : ended).push_back(i);
    if (!*changes_key) continue;
    durability = std::max(durability, member.durability);
    if (state_.indexes) row_bytes += derive_rows(state_, changes.all().back());
    if (row_bytes > batch_bytes_max && i + 1 < cut.end) cut = {i + 1, true};
  }
  auto done = [this, run, changed, next = cut.full ? cut.end : end, end](const Status& status) {
    for (const std::size_t i : changed) run->members[i].status = status;
    finish(run, changed);
    advance(run, next, end);
  };
  Status queued;
  if (!changed.empty())
    queued = committer_.submit(std::move(changes), durability, group.executor, std::move(done));
  if (queued) {
    group.queued(changed);
  } else {
    for (const std::size_t i : changed) group.members[i].status = queued;
    finish(run, changed);
  }
  finish(run, ended);
  // Last, because a spawned coroutine may start at once.
  for (const std::size_t i : cold) {
    if (group.disk_reads == disk_reads_max) {
      group.unread.push_back(i);
      continue;
    }
    ++group.disk_reads;
    asio::co_spawn(group.executor, load(run, i),
                   [](const std::exception_ptr& escaped) { check(escaped == nullptr); });
  }
  return queued && !changed.empty();
}

/// Reads the member's key from the disk and queues it; then those that wait for their turn.
Task<void> KeyWriter::load(Run run, std::size_t index) {
  Group& group = *run;
  while (true) {
    Member& member = group.members[index];
    Status loaded =
        co_await gate_.load_key(member.arc, member.hold->key(), member.deadline, member.slice);
    if (!loaded && member.can_search_after(loaded.error())) {
      member.slice = no_bytes;
      member.only_rows = false;
      loaded = co_await search_index_rows(state_, member.hold->key(), member.deadline);
    }
    if (loaded) {
      advance(run, index, index + 1);
    } else {
      member.status = not_begun(loaded.error());
      finish(run, std::span(&index, 1));
    }
    if (group.next_unread == group.unread.size()) break;
    index = group.unread[group.next_unread++];
  }
  --group.disk_reads;
}

void KeyWriter::finish(const Run& run, std::span<const std::size_t> ended) {
  if (ended.empty()) return;
  run->ended(ended);
  for (const std::size_t i : ended) run->members[i].hold.reset();
  run->open -= ended.size();
  if (run->open > 0) return;
  run->counted.reset();
  run->completed();
}

Task<Status> KeyWriter::expire(ArcId arc_id, std::string data_key, WallTime now) {
  if (state_.under_way >= HomeState::under_way_max) co_return state_.too_busy();
  const UnderWay counted(state_);
  const Hold hold(state_, std::move(data_key));
  Status loaded = co_await gate_.load_key(arc_id, hold.key(), Instant::max(), no_bytes);
  const auto stays = [now](const Sibling& value) {
    return is_partial(value) && !expired(value, now);
  };
  if (loaded && (state_.is_indexed(hold.key()->first) ||
                 std::ranges::any_of(hold.key()->second.object.live, stays)))
    loaded = co_await gate_.load_key(arc_id, hold.key());
  if (!loaded) co_return loaded;
  if (const Status in = gate_.part(arc_id); !in) co_return in;
  if (state_.dropping(arc_id) || state_.parted_from(arc_id, hold.key()->first)) co_return Status();
  Draft draft{hold.key()->second.object, state_.arcs[arc_id].seen, {}};
  const std::size_t dropped =
      drop_expired(draft.object, state_.conflicts_of(hold.key()->first), now);
  if (dropped == 0) co_return Status();
  if (parts_.statistics != nullptr) parts_.statistics->expired.add(dropped);
  // Not synced: what is forgotten with the power has expired all the same.
  Changes changes(state_);
  changes.add(arc_id, hold.key(), std::move(draft));
  co_return co_await committer_.commit(std::move(changes), engine::Durability::os);
}

}  // namespace ouro::kv
