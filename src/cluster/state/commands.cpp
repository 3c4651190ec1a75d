#include "cluster/state/commands.hpp"

#include "cluster/state/counter_slots.hpp"
#include "cluster/state/layouts.hpp"

#include <array>
#include <string>

namespace ouro::cluster {
namespace {

struct Kind {
  std::string_view name;
  std::uint32_t level;  // the first at which every node can read it
};

constexpr std::array<Kind, std::variant_size_v<CommandBody>> kinds = {
    {{"join", 1},           {"register", 1},          {"stage_leave", 1},     {"stage_replace", 1},
     {"stage_weight", 1},   {"stage_zone", 1},        {"unstage", 1},         {"commit_plan", 1},
     {"start_arcs", 1},     {"covered", 1},           {"finish_arcs", 1},     {"abort", 1},
     {"forget_lost", 1},    {"set_bucket", 1},        {"drop_bucket", 1},     {"set_defaults", 1},
     {"double_arcs", 1},    {"set_feature_level", 1}, {"seal_boots", 1},      {"close_boots", 1},
     {"close_names", 1},    {"forget_names", 1},      {"truncate_bucket", 1}, {"hold_bucket", 1},
     {"set_node_key", 2},   {"change_access", 2},     {"create_strong", 2},   {"report_shard", 2},
     {"recover_shards", 2}, {"raise_era", 2},         {"record_backup", 3},   {"retire_slots", 3},
     {"rename_region", 3},  {"lose_region", 3}}};

bool uses_regions(const CommandBody& body) {
  if (const auto* const join = std::get_if<Join>(&body))
    return !join->region.empty() || join->seat.region != RegionId{};
  if (const auto* const plan = std::get_if<CommitPlan>(&body)) return !plan->other_targets.empty();
  if (const auto* const set = std::get_if<SetBucket>(&body)) return is_regional(set->properties);
  if (const auto* const set = std::get_if<SetDefaults>(&body)) return is_regional(set->properties);
  const auto* const create = std::get_if<CreateStrong>(&body);
  return create != nullptr && is_regional(create->properties);
}

}  // namespace

std::string_view name(const Command& command) { return kinds[command.body.index()].name; }

Status check_level(const Command& command, std::uint32_t level) {
  Kind kind = kinds[command.body.index()];
  const auto* const begins = std::get_if<Register>(&command.body);
  if (begins != nullptr && !begins->earlier_boots.empty()) kind.level = 2;
  const auto* const joins = std::get_if<Join>(&command.body);
  if (joins != nullptr && !joins->key.empty()) kind.level = 2;
  const auto* const sets = std::get_if<SetBucket>(&command.body);
  if (sets != nullptr && sets->properties.conflicts == Conflicts::strong) kind.level = 2;
  if (sets != nullptr && sets->properties.type != BucketType::value) kind.level = types_level;
  const auto* const access = std::get_if<ChangeAccess>(&command.body);
  if (access != nullptr && !access->revocations.empty()) kind.level = 3;
  if (uses_regions(command.body)) kind.level = regions_level;
  if (level >= kind.level) return {};
  return Error{ErrorCode::unsupported, "the cluster is at feature level " + std::to_string(level) +
                                           ", and this needs " + std::to_string(kind.level) +
                                           ": once all nodes run this build, raise it (ouro "
                                           "cluster feature-level " +
                                           std::to_string(kind.level) + ")"};
}

}  // namespace ouro::cluster
