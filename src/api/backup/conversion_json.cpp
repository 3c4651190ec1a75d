#include "api/backup/conversion_json.hpp"

#include "api/admin/bucket_json.hpp"
#include "api/admin/cluster_problem.hpp"
#include "api/admin/index_json.hpp"
#include "api/http/json_parts.hpp"
#include "api/http/json_reader.hpp"
#include "api/keys/key_options.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "cluster/state/rules.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

cluster::State with_bucket_as(cluster::State state, const std::string& name,
                              const cluster::BucketProperties& properties) {
  state.buckets[name] = cluster::Bucket{properties, false};
  return state;
}

Json settable_properties(const cluster::State& state, const std::string& name,
                         const cluster::BucketProperties& properties) {
  Json shown = Json::parse(bucket_json(with_bucket_as(state, name, properties), name));
  for (const char* const told : {"name", "configured", "change", "warnings"}) shown.erase(told);
  return shown;
}

/// The options of requests that work before a conversion and fail after it.
std::vector<std::string> options_lost(const cluster::BucketProperties& from,
                                      const cluster::BucketProperties& to) {
  const auto accepts = [](const KeyOption& option, const cluster::BucketProperties& bucket) {
    const bool strong = bucket.conflicts == cluster::Conflicts::strong;
    return (strong ? option.support.back()
                   : option.support.at(static_cast<std::size_t>(bucket.type))) <=
           KeyOption::Support::ignored;
  };
  std::vector<std::string> names;
  for (const KeyOption& option : key_options) {
    const std::string name =
        (option.form == KeyOption::Form::parameter ? "?" : "") + std::string(option.name);
    if (accepts(option, from) && !accepts(option, to) && std::ranges::count(names, name) == 0)
      names.push_back(name);
  }
  return names;
}

/// About how much of the bucket's keys a node stores, from 0 to 1.
double stored_share(const cluster::State& state, const cluster::BucketProperties& bucket,
                    const cluster::Seat& seat) {
  double weights = 0;
  for (const auto& [id, other] : state.table.seats)
    if (other.region == seat.region) weights += other.weight;
  const double one_shard = bucket.shards != 0 && bucket.shard_mib == 0 ? 1.0 / bucket.shards : 0;
  for (const cluster::RegionReplicas& part : cluster::effective_layout(bucket, state.table.first))
    if (part.region == seat.region && seat.weight > 0)
      return std::clamp(seat.weight / weights * part.n, one_shard, 1.0);
  return 0;
}

Json conversion_disks(const cluster::State& state, const cluster::BucketProperties& target,
                      const std::vector<NodeDocument>& vitals) {
  Json disks = Json::array();
  for (const NodeDocument& node : vitals) {
    const std::optional<NodeId> id = cluster::member_named(state, node.node);
    Json reported = Json::parse(node.text, nullptr, false);
    if (!id || !state.table.seats.contains(*id) || !reported.contains("disk")) continue;
    Json& disk = reported["disk"];
    if (!disk.is_object() || !disk["free"].is_number_unsigned() || disk["total"] == 0) continue;
    disks.push_back(Json{{"node", node.node},
                         {"free", disk["free"]},
                         {"share", stored_share(state, target, state.table.seats.at(*id))}});
  }
  return disks;
}

}  // namespace

Checked<std::optional<cluster::BucketProperties>> parse_conversion(std::string_view changes,
                                                                   const cluster::State& state,
                                                                   const std::string& bucket) {
  using Target = std::optional<cluster::BucketProperties>;
  const cluster::Conversion* const running = cluster::find_conversion(state, bucket);
  if (changes.empty()) return running != nullptr ? Target(running->target) : Target();
  const cluster::BucketProperties source = cluster::conversion_source(state, bucket);
  // Without its shards, a strong bucket reaches the rule that explains why it stays strong.
  JsonReader patch(changes);  // parse_bucket_edit() reports its problems
  const bool weakens =
      source.shards != 0 && patch.has("conflict") && !patch.is_text("conflict", "strong");
  const auto edited =
      parse_bucket_edit(changes, with_bucket_as(state, bucket, weakens ? state.defaults : source),
                        bucket, EditMethod::patch);
  if (!edited) return edited.error();
  cluster::BucketProperties target = edited->properties;
  if (target.conflicts == cluster::Conflicts::strong) {
    if (!patch.has("type")) target.type = cluster::BucketType::value;
    target = cluster::within_strong_limits(std::move(target));
  }
  if (const Status able = cluster::check_convertible(source, target); !able)
    return problem_of(able.error(), false);
  if (auto problem = settle_scope(changes, state, source, target)) return *std::move(problem);
  if (cluster::needs_conversion(source, target)) return Target(std::move(target));
  if (running != nullptr) return Problem(422, "refused", cluster::converting_text(bucket));
  if (settable_properties(state, bucket, source) == settable_properties(state, bucket, target))
    return Target();
  return Problem(422, "refused", "this change needs no conversion: make it with ouro bucket set");
}

std::string conversion_json(const cluster::State& state, const std::string& bucket,
                            const ConversionFindings& found) {
  const auto copy_json = [&state](const std::string& name) {
    return Json{{"name", name},
                {"configured", cluster::is_configured(state, name)},
                {"strong", state.strong.contains(name)},
                {"generation", cluster::bucket(state, name).generation}};
  };
  const cluster::Conversion* const running = cluster::find_conversion(state, bucket);
  Json document{{"phase", "none"}, {"bucket", copy_json(bucket)}};
  if (running == nullptr && !found.target) return dump_json(document);
  document["phase"] = running == nullptr ? "planned" : running->replaced ? "replaced" : "locked";
  if (running != nullptr) document["staging"] = copy_json(running->staging());
  const cluster::BucketProperties source = cluster::conversion_source(state, bucket);
  const cluster::BucketProperties& target = found.target ? *found.target : running->target;
  document["original"] = settable_properties(state, bucket, source);
  document["target"] = settable_properties(state, bucket, target);
  document["indexes"] = Json::parse(
      index_definitions_json(running != nullptr ? cluster::IndexDefinitions(running->indexes)
                                                : cluster::indexes_of(state, bucket)));
  document["rejected_options"] = options_lost(source, target);
  document["unreachable"] = found.unreachable;
  document["leases"] = found.inventory.leases;
  document["lease_examples"] = found.inventory.examples;
  document["disks"] = conversion_disks(state, target, found.vitals);
  document["parts"] = found.parts;
  document["cursor"] = found.cursor;
  return dump_json(document);
}

}  // namespace ouro::api
