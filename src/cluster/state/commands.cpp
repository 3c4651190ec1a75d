#include "cluster/state/commands.hpp"

#include "base/feature.hpp"
#include "cluster/state/edit_basis.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/tables.hpp"

#include <algorithm>
#include <array>
#include <string>

namespace ouro::cluster {
namespace {

struct Kind {
  std::string_view name;
  Feature feature;  // what a node must support to read it
};

constexpr std::array<Kind, std::variant_size_v<CommandVariant>> kinds = {
    {{"join", Feature::initial},
     {"register", Feature::initial},
     {"stage_leave", Feature::initial},
     {"stage_replace", Feature::initial},
     {"stage_weight", Feature::initial},
     {"stage_zone", Feature::initial},
     {"unstage", Feature::initial},
     {"commit_plan", Feature::initial},
     {"start_arcs", Feature::initial},
     {"covered", Feature::initial},
     {"finish_arcs", Feature::initial},
     {"abort", Feature::initial},
     {"forget_lost", Feature::initial},
     {"set_bucket", Feature::initial},
     {"drop_bucket", Feature::initial},
     {"set_defaults", Feature::initial},
     {"double_arcs", Feature::initial},
     {"set_feature_level", Feature::initial},
     {"seal_boots", Feature::initial},
     {"close_boots", Feature::initial},
     {"close_names", Feature::initial},
     {"forget_names", Feature::initial},
     {"truncate_bucket", Feature::initial},
     {"hold_bucket", Feature::initial},
     {"set_node_key", Feature::node_keys},
     {"change_access", Feature::access_control},
     {"create_strong", Feature::strong_buckets},
     {"report_shard", Feature::strong_buckets},
     {"recover_shards", Feature::strong_buckets},
     {"raise_era", Feature::strong_buckets},
     {"record_backup", Feature::backup_status},
     {"retire_slots", Feature::bucket_types},
     {"rename_region", Feature::regions},
     {"lose_region", Feature::regions},
     {"begin_restore", Feature::bucket_replacement},
     {"end_restore", Feature::bucket_replacement},
     {"replace_bucket", Feature::bucket_replacement},
     {"create_index", Feature::indexes},
     {"drop_index", Feature::indexes},
     {"defer_shard_moves", Feature::deferred_shard_moves},
     {"settled", Feature::arc_holders},
     {"set_fallback_nodes", Feature::arc_holders},
     {"set_autopilot", Feature::autopilot},
     {"auto_step", Feature::autopilot},
     {"claim_name", Feature::autopilot},
     {"mark_single_copy", Feature::autopilot},
     {"suspend_mark", Feature::autopilot},
     {"admit_member", Feature::autopilot},
     {"retire_members", Feature::autopilot},
     {"grow_shards", Feature::shard_growth},
     {"report_split", Feature::shard_growth},
     {"set_table", Feature::dynamodb},
     {"convert_bucket", Feature::conversions},
     {"record_follower", Feature::continuous_backup},
     {"report_encryption", Feature::encryption_reports},
     {"record_trigger", Feature::trigger_reports}}};

bool uses_regions(const CommandBody& body) {
  if (const auto* const join = std::get_if<Join>(&body))
    return !join->region.empty() || join->seat.region != RegionId{};
  if (const auto* const plan = std::get_if<CommitPlan>(&body)) return !plan->other_targets.empty();
  if (const auto* const set = std::get_if<SetBucket>(&body)) return is_regional(set->properties);
  if (const auto* const set = std::get_if<SetDefaults>(&body)) return is_regional(set->properties);
  const auto* const create = std::get_if<CreateStrong>(&body);
  return create != nullptr && is_regional(create->properties);
}

/// Null if the command has none.
const BucketProperties* properties_in(const CommandBody& body) {
  if (const auto* const set = std::get_if<SetBucket>(&body)) return &set->properties;
  if (const auto* const set = std::get_if<SetDefaults>(&body)) return &set->properties;
  if (const auto* const set = std::get_if<CreateStrong>(&body)) return &set->properties;
  const auto* const replace = std::get_if<ReplaceBucket>(&body);
  return replace != nullptr ? &replace->properties : nullptr;
}

bool uses_quotas(const CommandBody& body) {
  if (const BucketProperties* const properties = properties_in(body)) return properties->quota != 0;
  const auto* const access = std::get_if<ChangeAccess>(&body);
  return access != nullptr && std::ranges::any_of(access->users, [](const auto& user) {
           return user.second && user.second->byte_rate_limit != 0;
         });
}

bool uses_default_regions(const CommandBody& body) {
  if (const auto* const set = std::get_if<SetBucket>(&body))
    return set->properties.has_default_regions();
  const auto* const set = std::get_if<SetDefaults>(&body);
  return set != nullptr && !set->properties.regions.empty();
}

bool uses_table_access(const ChangeAccess& change) {
  for (const auto& [id, token] : change.tokens)
    if (token && !token->salt.empty()) return true;
  for (const auto& [role_name, role] : change.roles) {
    if (!role) continue;
    for (const Grant& grant : role->grants)
      if (grant.verbs.has_any(Verb::bucket_admin) && !grant.prefix.empty()) return true;
  }
  return false;
}

bool grants_verb(const ChangeAccess& change, Verb verb) {
  for (const auto& [role_name, role] : change.roles) {
    if (!role) continue;
    for (const Grant& grant : role->grants)
      if (grant.verbs.has_any(verb)) return true;
  }
  return false;
}

}  // namespace

CommandBody::CommandBody() = default;
CommandBody::CommandBody(const CommandBody& other) = default;
CommandBody::CommandBody(CommandBody&& other) noexcept = default;
CommandBody& CommandBody::operator=(const CommandBody& other) = default;
CommandBody& CommandBody::operator=(CommandBody&& other) noexcept = default;
CommandBody::~CommandBody() = default;

std::string_view name(const Command& command) { return kinds[command.body.index()].name; }

Status check_level(const Command& command, std::uint32_t level) {
  Feature needed = kinds[command.body.index()].feature;
  const auto* const begins = std::get_if<Register>(&command.body);
  if (begins != nullptr && !begins->earlier_boots.empty()) needed = Feature::timed_boots;
  const auto* const joins = std::get_if<Join>(&command.body);
  if (joins != nullptr && !joins->key.empty()) needed = Feature::node_keys;
  const auto* const sets = std::get_if<SetBucket>(&command.body);
  if (sets != nullptr && sets->properties.conflicts == Conflicts::strong)
    needed = Feature::strong_buckets;
  if (sets != nullptr && sets->properties.type != BucketType::value) needed = Feature::bucket_types;
  const auto* const access = std::get_if<ChangeAccess>(&command.body);
  if (access != nullptr && !access->revocations.empty()) needed = Feature::key_revocation;
  if (access != nullptr && grants_verb(*access, Verb::route)) needed = Feature::route_verb;
  if (access != nullptr && uses_table_access(*access)) needed = Feature::dynamodb;
  const auto* const declares = std::get_if<CreateIndex>(&command.body);
  if (declares != nullptr && declares->index.version > 1) needed = Feature::index_v2;
  if (uses_regions(command.body)) needed = Feature::regions;
  if (uses_default_regions(command.body)) needed = Feature::default_regions;
  const auto* const create = std::get_if<CreateStrong>(&command.body);
  if (create != nullptr && create->step == CreateStep::activate_without_all)
    needed = Feature::region_autonomy;
  if (uses_quotas(command.body)) needed = Feature::quotas;
  if (declares != nullptr && (declares->index.unique || !declares->index.prefix.empty()))
    needed = Feature::strong_indexes;
  if (const BucketProperties* const properties = properties_in(command.body)) {
    if (properties->shard_mib != 0 || properties->shards > fixed_shards_max)
      needed = Feature::shard_growth;
    if (properties->type == BucketType::dynamodb) needed = Feature::dynamodb;
    if (properties->has_history_properties()) needed = Feature::history;
  }
  if (access != nullptr && grants_verb(*access, Verb::history)) needed = Feature::history;
  const auto* const step = std::get_if<AutoStep>(&command.body);
  if (step != nullptr && !step->down.empty()) needed = Feature::absent_replicas;
  if (basis_in(command.body) != 0) needed = Feature::property_patches;
  if (const auto* const set = std::get_if<SetTable>(&command.body))
    if (const auto table = decode_table(set->definition)) needed = table->needed_feature();
  const auto* const trigger = std::get_if<RecordTrigger>(&command.body);
  if (trigger != nullptr && trigger->report.dead_letters != 0)
    needed = Feature::dead_letter_reports;
  return require(level, needed,
                 "the cluster is at feature level " + std::to_string(level) + ", and this");
}

}  // namespace ouro::cluster
