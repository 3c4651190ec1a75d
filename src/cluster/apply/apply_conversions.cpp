// The steps of a conversion, and the commands that it excludes. A step works on a copy of the
// state, so it may fail after it has changed that.
#include "base/feature.hpp"
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/conversions.hpp"
#include "cluster/state/edit_basis.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>

namespace ouro::cluster::apply_parts {
namespace {

Error conversion_lost(const std::string& name) {
  return refuse(ErrorCode::exists,
                "another run has taken over or ended the conversion of bucket " + name);
}

/// Whether the last replacement of the bucket is complete.
bool is_installed(const State& state, const std::string& name) {
  const auto at = state.buckets.find(name);
  return at != state.buckets.end() && !at->second.dropped && !state.successors.contains(name);
}

/// The copy reads the current replicas and the hints. Around a move, a write with a small quorum
/// can be on a former replica alone.
Status check_arcs_at_rest(const State& state, const std::string& name) {
  const auto has_former_arcs = [&state](const auto& entry) {
    return !entry.second.lost &&
           (!entry.second.leftover.empty() || state.autopilot.absent.contains(entry.first));
  };
  if (state.strong.contains(name) ||
      (!state.change && std::ranges::none_of(state.members, has_former_arcs)))
    return {};
  return refuse(ErrorCode::busy,
                "a topology change is running, or a node has not yet handed over its former arcs: "
                "convert bucket " +
                    name + " after that");
}

/// Whether a topology change has overlapped the run that holds `lock`.
bool has_moved_under(const State& state, std::uint64_t lock) {
  const auto locked = std::ranges::find(state.restores, lock, &RestoreRecord::restore);
  const Epoch since = locked == state.restores.end() ? 0 : locked->epoch;
  return state.change || (!state.ended_changes.empty() && state.ended_changes.back().ended > since);
}

Status check_new_conversion(const State& state, const ConvertBucket& convert) {
  const std::string& name = convert.name;
  if (state.restore_locks.contains(name))
    return refuse(ErrorCode::denied, restoring_text(name, state.restore_locks.at(name).front()));
  bool changing = is_changing(state, name) || state.held.contains(name) ||
                  convert.basis != bucket_basis(state, name);
  if (const auto strong = state.strong.find(name); strong != state.strong.end())
    changing = changing || strong->second.phase != StrongPhase::active ||
               std::ranges::any_of(strong->second.shards, &ShardPlacement::incoming);
  if (changing)
    return refuse(ErrorCode::busy,
                  "bucket " + name + " is being changed, or is growing: try again later");
  if (state.conversions.size() < conversions_max) return {};
  return refuse(ErrorCode::denied, "too many conversions are unfinished: finish or abort some");
}

Result<Applied> begin_conversion(State& state, const ConvertBucket& convert, const Origin& origin) {
  // A delayed copy of a request must not lock the bucket again.
  if (std::ranges::count(state.restores, convert.lock, &RestoreRecord::restore) > 0)
    return conversion_lost(convert.name);
  const BucketProperties source = conversion_source(state, convert.name);
  if (const Status able = check_convertible(source, convert.target); !able) return able.error();
  if (!state.conversions.contains(convert.name)) {
    if (const Status free = check_new_conversion(state, convert); !free) return free.error();
    const IndexDefinitions indexes = indexes_of(state, convert.name);
    Conversion first{.id = convert.lock, .original = source};
    first.indexes.assign(indexes.begin(), indexes.end());
    if (state.buckets.contains(first.staging())) return conversion_lost(convert.name);
    state.conversions[convert.name] = std::move(first);
  }
  Conversion& conversion = state.conversions.at(convert.name);
  conversion.lock = convert.lock;
  conversion.step = ConversionStep::begin;
  conversion.target = convert.target;
  return carry_out(state, BeginRestore{convert.lock, "", {convert.name, conversion.staging()}},
                   origin);
}

bool is_next_step(const State& state, const ConvertBucket& convert, const Conversion& conversion) {
  using Step = ConversionStep;
  const Step last = conversion.step;
  switch (convert.step) {
    case Step::stage:
      return last == Step::begin && !conversion.replaced;
    case Step::fence:
      return last == Step::stage || last == Step::fence;
    case Step::replace:
      if (last == Step::fence) return is_installed(state, conversion.staging());
      [[fallthrough]];
    case Step::revert:
      return last == Step::begin && conversion.replaced;
    case Step::finish:
      return last >= Step::replace && is_installed(state, convert.name);
    default:
      return !conversion.replaced;
  }
}

/// Of the target's kind, so that the copy proves that the keys fit.
BucketProperties staging_properties(BucketProperties target) {
  target.watch = target.old_values = false;
  target.history_seconds = 0;
  target.quota = 0;
  target.r = target.w = target.pr = target.pw = 0;
  return target;
}

void extend_fence(RetryFence& fence, const RetryFence& more) {
  if (fence.listed_until() < more.birth) fence = {};
  fence = {std::max(fence.birth, more.birth), fence.lists_opaque || more.lists_opaque,
           fence.lists_sessions || more.lists_sessions};
}

Result<Applied> end_conversion(State& state, const std::string& name, const Origin& origin) {
  const Conversion conversion = std::move(state.conversions.extract(name).mapped());
  const std::string staging = conversion.staging();
  bool change_ended = false;
  if (state.buckets.contains(staging)) {
    Result<Applied> dropped = carry_out(state, DropBucket{staging}, origin);
    if (!dropped) return dropped;
    if (!dropped->changed) begin(state);
    change_ended = dropped->change_ended;
  } else {
    begin(state);
  }
  if (conversion.step == ConversionStep::revert)
    state.buckets[name].properties.value_max = conversion.original.value_max;
  if (conversion.replaced && state.converted.contains(name))
    state.converted[name].after = bucket(state, name).generation;
  state.restore_locks.erase(name);
  state.restore_locks.erase(staging);
  fence_all(state);  // a delayed write of the copy must not follow those of clients
  const bool converted = conversion.step == ConversionStep::replace;
  Applied applied =
      told(state, origin,
           "the conversion of bucket " + name + (converted ? " has finished" : " was aborted"));
  applied.change_ended = settle(state) || change_ended;
  return applied;
}

Result<Applied> continue_conversion(State& state, const ConvertBucket& convert,
                                    const Origin& origin) {
  const std::string& name = convert.name;
  Conversion& conversion = state.conversions.at(name);
  if (!is_next_step(state, convert, conversion))
    return refuse(ErrorCode::denied,
                  "the conversion of bucket " + name + " cannot take this step now");
  if (convert.step >= ConversionStep::finish) return end_conversion(state, name, origin);
  conversion.step = convert.step;
  if (convert.step == ConversionStep::fence) {
    extend_fence(conversion.fence, convert.fence);
    begin(state);
    return untold(state, "the earlier writes to bucket " + name + " are fenced");
  }
  if (convert.step == ConversionStep::stage) {
    if (const Status rests = check_arcs_at_rest(state, name); !rests) return rests.error();
    return replace_locked_bucket(
        state, {conversion.staging(), convert.lock, staging_properties(conversion.target)}, origin);
  }
  if (!conversion.replaced && !state.strong.contains(name) && has_moved_under(state, convert.lock))
    return refuse(ErrorCode::denied,
                  "the topology changed while bucket " + name + " was copied: repeat the command");
  if (!conversion.replaced && supports(state.feature_level, Feature::backup_lineage))
    state.converted[name] = {bucket(state, name).generation};
  conversion.replaced = true;
  extend_fence(state.retry_fences[name], conversion.fence);
  BucketProperties wanted = conversion.target;
  if (convert.step == ConversionStep::revert) {
    wanted = conversion.original;
    // Until the end, because the limit may have been lowered after larger values were written.
    wanted.value_max = StateLimits::value_bytes;
  }
  return replace_locked_bucket(state, {name, convert.lock, std::move(wanted)}, origin);
}

template <class... Kinds>
bool edits_bucket(const CommandBody& command, const std::string& name) {
  return ((std::holds_alternative<Kinds>(command) && std::get<Kinds>(command).name == name) || ...);
}

/// `name` is the bucket of `conversion`, or its staging bucket.
bool disturbs_conversion(const CommandBody& command, const std::string& name,
                         const Conversion& conversion) {
  if (const auto* const restore = std::get_if<BeginRestore>(&command))
    return std::ranges::count(restore->buckets, name) > 0;
  if (const auto* const end = std::get_if<EndRestore>(&command))
    return end->restore == conversion.lock;
  if (const auto* const drop = std::get_if<DropIndex>(&command)) return drop->bucket == name;
  if (const auto* const create = std::get_if<CreateIndex>(&command))
    return create->bucket == name && find_index(conversion.indexes, create->index.name) == nullptr;
  // Receipts must stay in their shards while they are listed.
  if (edits_bucket<GrowShards>(command, name))
    return !conversion.replaced && name != conversion.staging();
  return edits_bucket<SetBucket, DropBucket, TruncateBucket, HoldBucket, CreateStrong,
                      ReplaceBucket>(command, name);
}

}  // namespace

Status check_not_converting(const State& state, const CommandBody& command) {
  for (const auto& [name, conversion] : state.conversions)
    if (disturbs_conversion(command, name, conversion) ||
        disturbs_conversion(command, conversion.staging(), conversion))
      return refuse(ErrorCode::denied, converting_text(name));
  return {};
}

Result<Applied> carry_out(State& state, const ConvertBucket& convert, const Origin& origin) {
  const Conversion* const running = find_conversion(state, convert.name);
  const bool holds = running != nullptr && running->lock == convert.lock;
  const bool repeats =
      holds && running->step == convert.step && convert.step != ConversionStep::fence;
  if (repeats || (running == nullptr && convert.step >= ConversionStep::finish))
    return already(state, "the conversion of bucket " + convert.name + " has taken this step");
  const bool begins = convert.step == ConversionStep::begin;
  if (begins == holds) return conversion_lost(convert.name);
  State next = state;
  Result<Applied> applied =
      begins ? begin_conversion(next, convert, origin) : continue_conversion(next, convert, origin);
  if (applied) state = std::move(next);
  return applied;
}

}  // namespace ouro::cluster::apply_parts
