#include "cluster/planning/bucket_trial.hpp"

#include "cluster/apply/apply.hpp"
#include "cluster/planning/shard_moves.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "cluster/state/shard_placement.hpp"

#include <vector>

namespace ouro::cluster {
namespace {

Error needs_unreachable_nodes(const std::vector<std::string>& nodes) {
  std::string names;
  for (const std::string& name : nodes) names += (names.empty() ? "" : ", ") + name;
  return {ErrorCode::busy, "configuring it needs nodes that are unreachable (" + names +
                               "): start them, or declare them lost (ouro cluster lost)"};
}

}  // namespace

Status BucketTrial::run(const BucketEdit& edit, const KeySearch& search) {
  EditProgress progress;
  while (true) {
    const Result<BucketStep> step = next_bucket_step(state_, edit, progress);
    if (!step) return step.error();
    switch (step->kind) {
      case BucketStep::Kind::search:
        progress.search = search;
        break;
      case BucketStep::Kind::prepare:
        if (Status prepared = execute(step->command); !prepared) return prepared;
        progress.note_prepared(step->command, state_.epoch);
        break;
      case BucketStep::Kind::commit:
        return execute(step->command);
      case BucketStep::Kind::seal:
        return seal(edit.name, step->command);
      case BucketStep::Kind::create_strong:
        return create_strong(std::get<CreateStrong>(step->command));
    }
  }
}

Status BucketTrial::drop(const std::string& name) {
  return run({BucketEdit::Kind::drop, name}, {.found = true});
}

Status BucketTrial::configure(const std::string& name, const BucketProperties& properties) {
  const std::vector<std::string> silent =
      unreachable_holders(state_, name, [this](NodeId node) { return !down_.contains(node); });
  const bool was_changing = state_.change.has_value();
  Status configured = run({BucketEdit::Kind::configure, name, properties}, {.silent = silent});
  // The change in the way may exist only in this trial, and only because of the silent nodes.
  if (!configured && configured.error().code == ErrorCode::busy && was_changing && !silent.empty())
    return needs_unreachable_nodes(silent);
  return configured;
}

Status BucketTrial::replace(const std::string& name, const BucketProperties& properties) {
  constexpr std::uint64_t restore = 1;
  if (Status locked = execute(BeginRestore{restore, "", {name}}); !locked) return locked;
  if (Status replaced = run({BucketEdit::Kind::replace, name, properties, restore}, {}); !replaced)
    return replaced;
  return execute(EndRestore{restore});
}

// Plays the part of the shards' leaders.
Status BucketTrial::seal(const std::string& name, CommandBody command) {
  const StrongBucket old = state_.strong.at(name);
  for (const ShardName& stopped : shard_outage(state_, down_).unavailable)
    if (stopped.bucket == name && !has_lost_majority(state_, old.shards.at(stopped.shard)))
      return Error{ErrorCode::busy,
                   "dropping it needs a majority of shard " + std::to_string(stopped.shard) +
                       ": start its nodes, or declare them lost (ouro cluster lost)"};
  Status status = execute(std::move(command));
  const auto remains = [&] {
    return state_.strong.contains(name) && state_.strong.at(name).first_era == old.first_era;
  };
  for (unsigned shard = 0; status && shard < old.shards.size() && remains(); ++shard)
    status = execute(ReportShard{name, shard, old.shards[shard].group, 0, true});
  return status;
}

// Plays the part of the members, which confirm the suspension.
Status BucketTrial::create_strong(CreateStrong create) {
  if (Status suspended = execute(create); !suspended) return suspended;
  const bool all_confirm = std::ranges::none_of(state_.members, [this](const auto& entry) {
    return down_.contains(entry.first) && !entry.second.lost;
  });
  const std::vector<std::string> silent = unreachable_holders(
      state_, create.name, [this](NodeId node) { return !down_.contains(node); });
  if (silent.size() >= unseen_from(state_, create.name, create.properties, silent))
    return needs_unreachable_nodes(silent);
  create.step = all_confirm ? CreateStep::activate : CreateStep::activate_without_all;
  create.since = state_.strong.at(create.name).since;
  return execute(std::move(create));
}

Status BucketTrial::execute(CommandBody body) {
  const Result<Applied> applied = apply(state_, {std::move(body), {}});
  return applied ? Status() : applied.error();
}

}  // namespace ouro::cluster
