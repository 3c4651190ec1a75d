#include "api/admin/bucket_json.hpp"

#include "api/admin/property_edit_json.hpp"
#include "api/data/kv_terms.hpp"
#include "api/http/json_parts.hpp"
#include "api/http/json_reader.hpp"
#include "api/http/region_names.hpp"
#include "api/http/text.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "cluster/state/arc_lists.hpp"
#include "cluster/state/counter_slots.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/rules.hpp"
#include "cluster/state/strictness.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <utility>

namespace ouro::api {
namespace {

using cluster::BucketProperties;

/// For keep_omitted(). `history` and its relatives are not among them: a reset would discard
/// changes.
constexpr auto resettable_bucket_properties =
    std::to_array<std::string_view>({"n",          "r",         "w",
                                     "pr",         "pw",        "conflict",
                                     "durability", "sloppy",    "require_context",
                                     "watch",      "ttl",       "siblings_max",
                                     "value_max",  "placement", "type",
                                     "quota",      "shards",    "shard_mib",
                                     "regions",    "scope",     "home"});

std::string_view name_of(cluster::Durability durability) {
  switch (durability) {
    case cluster::Durability::disk:
      return "disk";
    case cluster::Durability::os:
      return "os";
    case cluster::Durability::memory:
      break;
  }
  return "memory";
}

std::string_view name_of(cluster::Conflicts conflicts) {
  if (conflicts == cluster::Conflicts::strong) return "strong";
  return conflicts == cluster::Conflicts::lww ? "lww" : "siblings";
}

/// r and w: a number, or the majority of those that there are.
Json quorum(unsigned count) { return count == 0 ? Json("quorum") : Json(count); }

void add_properties(Json& object, const BucketProperties& properties) {
  object["n"] = properties.configured_n();
  object["r"] = quorum(properties.r);
  object["w"] = quorum(properties.w);
  object["pr"] = properties.pr;
  object["pw"] = properties.pw;
  object["conflict"] = name_of(properties.conflicts);
  if (properties.shards != 0) object["shards"] = properties.shards;
  object["durability"] = name_of(properties.durability);
  object["sloppy"] = properties.sloppy;
  object["require_context"] = properties.require_context;
  object["watch"] = properties.watch;
  object["ttl"] = properties.ttl_seconds;
  object["siblings_max"] = properties.siblings_max;
  object["value_max"] = properties.value_max;
  object["placement"] = properties.placement;
  // These are shown only if they are set.
  if (properties.history_seconds != 0) object["history"] = properties.history_seconds;
  if (properties.history_mib != 0) object["history_mib"] = properties.history_mib;
  if (properties.old_values) object["old_values"] = true;
  if (properties.aws_settings == cluster::AwsSettings::record) object["aws_settings"] = "record";
}

/// Numbers that are too large stay too large, for the cluster to refuse.
unsigned small(std::uint64_t number) {
  return static_cast<unsigned>(
      std::min<std::uint64_t>(number, std::numeric_limits<unsigned>::max()));
}

void read_count(JsonReader& reader, const char* name, unsigned& count) {
  if (reader.has(name)) count = small(reader.number(name));
}

void read_quorum(JsonReader& reader, const char* name, unsigned& count) {
  if (!reader.has(name)) return;
  if (reader.is_text(name, "quorum"))
    count = 0;
  else
    count = small(reader.number(name));
}

void read_flag(JsonReader& reader, const char* name, bool& flag) {
  if (reader.has(name)) flag = reader.flag(name);
}

void read_words(JsonReader& reader, BucketProperties& properties) {
  if (reader.has("conflict")) {
    const std::string word = reader.text("conflict");
    using enum cluster::Conflicts;
    properties.conflicts = word == "strong" ? strong : word == "lww" ? lww : siblings;
    if (word != name_of(properties.conflicts))
      reader.fail("\"conflict\" must be siblings, lww or strong");
  }
  if (reader.has("durability")) {
    const auto durability = durability_named(reader.text("durability"));
    if (!durability) reader.fail("\"durability\" must be disk, os or memory");
    properties.durability = durability.value_or(cluster::Durability::disk);
  }
  if (reader.is_text("aws_settings", "record"))
    properties.aws_settings = cluster::AwsSettings::record;
  else if (reader.has("aws_settings") && !reader.is_text("aws_settings", "enforce"))
    reader.fail("\"aws_settings\" must be enforce or record");
  if (reader.has("placement")) properties.placement = reader.text("placement");
}

/// Call it first: a typed bucket does not inherit the defaults that its type excludes.
void read_type(JsonReader& reader, BucketProperties& properties) {
  if (!reader.has("type")) return;
  using enum cluster::BucketType;
  const std::string word = reader.text("type");
  for (const cluster::BucketType type : {value, document, counter, set, dynamodb})
    if (word == cluster::name(type)) properties.type = type;
  if (word == "strong" || word == "lww" || word == "siblings")
    reader.fail(word + R"( is not a "type": set conflict=)" + word);
  else if (word != cluster::name(properties.type))
    reader.fail("\"type\" must be value, document, counter, set or dynamodb");
  if (properties.type == value) return;
  if (properties.type == dynamodb) {
    properties.conflicts = cluster::Conflicts::strong;
    properties.ttl_seconds = 0;
    properties.placement.clear();
    return;
  }
  properties.conflicts = cluster::Conflicts::siblings;
  properties.require_context = false;
}

/// A strong bucket inherits only the defaults that apply to it.
BucketProperties strong_defaults(const BucketProperties& defaults) {
  BucketProperties properties;
  properties.n = defaults.configured_n();
  properties.watch = defaults.watch;
  properties.ttl_seconds = defaults.ttl_seconds;
  properties.value_max = defaults.value_max;
  properties.quota = defaults.quota;
  properties.placement = defaults.placement;
  properties.shards = 1;
  return properties;
}

/// Call it after `conflict`, `type` and `watch` are read. The defaults apply only at the creation.
void read_shards(JsonReader& reader, const BucketProperties& present,
                 BucketProperties& properties) {
  if (properties.conflicts == cluster::Conflicts::strong) {
    // Watches have a total order only in one shard.
    const bool grows = properties.type == cluster::BucketType::dynamodb ||
                       (!reader.has("shards") && !properties.watch);
    if (present.conflicts == cluster::Conflicts::strong) {
      properties.shards = present.shards;
      properties.shard_mib = present.shard_mib;
    } else if (grows) {
      properties.shard_mib = cluster::shard_mib_default;
    }
  }
  read_count(reader, "shards", properties.shards);
  read_count(reader, "shard_mib", properties.shard_mib);
}

/// Call it after read_shards(): the watches that it enables leave the default of `shard_mib` alone.
void read_history(JsonReader& reader, BucketProperties& properties) {
  if (reader.has("history")) properties.history_seconds = reader.number("history");
  read_count(reader, "history_mib", properties.history_mib);
  read_flag(reader, "old_values", properties.old_values);
  if (properties.history_seconds != 0 || properties.old_values) properties.watch = true;
}

/// Null counts as the empty string.
std::string read_optional_text(JsonReader& reader, const char* name) {
  const nlohmann::json* const value = reader.find(name);
  return value == nullptr || value->is_null() ? std::string() : reader.text(name);
}

/// Call it after `n` is read, which it replaces by the sum. `keeps_n`: `n` need not be that sum.
void read_layout(JsonReader& reader, const cluster::State& state, BucketProperties& properties,
                 bool keeps_n) {
  const std::string text = read_optional_text(reader, "regions");
  Checked<cluster::Layout> layout = parse_layout(state, text);
  if (!layout) return reader.fail(layout.error());
  if (layout->empty()) return;
  const unsigned sum = cluster::replica_count(*layout);
  if (reader.has("n") && properties.n != sum && !keeps_n)
    reader.fail(Problem(422, "refused",
                        "n is " + std::to_string(properties.n) + ", but regions=" + text +
                            " makes " + std::to_string(sum) +
                            " replicas: set the counts in regions, and leave out n"));
  properties.n = sum;
  properties.regions = *std::move(layout);
}

void read_scope_and_home(JsonReader& reader, const cluster::State& state,
                         const BucketProperties& present, BucketProperties& properties) {
  const bool is_strong = properties.conflicts == cluster::Conflicts::strong;
  if (reader.has("scope")) {
    const std::optional<cluster::Scope> scope = cluster::scope_named(reader.text("scope"));
    if (!scope) reader.fail("\"scope\" must be local, global or each");
    // Clients that predate regions send back the scope of the bucket that they make strong.
    if (!is_strong)
      properties.scope = scope.value_or(cluster::Scope::local);
    else if (scope != present.scope)
      reader.fail(Problem(422, "refused", "scope does not apply to a strong bucket: leave it out"));
  }
  const std::string home = read_optional_text(reader, "home");
  if (home.empty()) return;
  if (!is_strong)
    return reader.fail(
        Problem(422, "refused", "home applies only to buckets with conflict=strong"));
  const Checked<cluster::RegionId> region = find_region(state, home);
  if (!region) return reader.fail(region.error());
  properties.home = *region;
}

Checked<BucketProperties> read_properties(JsonReader& reader, const cluster::State& state,
                                          const BucketProperties& present, bool of_defaults) {
  BucketProperties properties = state.defaults;
  properties.n = properties.configured_n();
  properties.regions.clear();
  properties.layout_family = 0;
  if (reader.is_text("conflict", "strong") || reader.is_text("type", "dynamodb"))
    properties = strong_defaults(properties);
  read_type(reader, properties);
  read_count(reader, "n", properties.n);
  read_quorum(reader, "r", properties.r);
  read_quorum(reader, "w", properties.w);
  read_count(reader, "pr", properties.pr);
  read_count(reader, "pw", properties.pw);
  read_flag(reader, "require_context", properties.require_context);
  read_flag(reader, "watch", properties.watch);
  if (reader.has("ttl")) properties.ttl_seconds = reader.number("ttl");
  read_count(reader, "siblings_max", properties.siblings_max);
  if (reader.has("value_max")) properties.value_max = reader.number("value_max");
  if (reader.has("quota")) properties.quota = reader.number("quota");
  read_words(reader, properties);
  bool sloppy = properties.sloppy;
  read_flag(reader, "sloppy", sloppy);
  // Clients send back what was shown, also of the bucket that they make strong.
  if (properties.conflicts != cluster::Conflicts::strong) properties.sloppy = sloppy;
  read_shards(reader, present, properties);
  read_history(reader, properties);
  const bool has_default_n = properties.n == state.defaults.configured_n();
  read_layout(reader, state, properties, of_defaults && has_default_n);
  const bool names_regions = reader.has("regions");
  read_scope_and_home(reader, state, present, properties);
  if (auto problem = reader.problem()) return *std::move(problem);
  // Only a strong bucket's command carries the field, so the metadata could not reject it.
  if (properties.shards != 0 && properties.conflicts != cluster::Conflicts::strong)
    return Problem(422, "refused", "shards applies only to buckets with conflict=strong");
  if (of_defaults && !properties.regions.empty())
    properties.layout_family = state.defaults.family();
  if (of_defaults && names_regions) return properties;
  // Quorums that do not fit the default regions are for the metadata to reject.
  if (cluster::follows_defaults(properties, state.defaults)) {
    properties.n = state.defaults.n;
    properties.regions = state.defaults.regions;
    properties.layout_family = state.defaults.layout_family;
  }
  return properties;
}

/// How far a bucket has come on its way to other quorums or replicas; the defaults, without a name.
/// Nothing if it is at rest.
void add_change(Json& object, const cluster::State& state, std::string_view name) {
  if (!state.change || !state.change->bucket || state.change->bucket->name != name) return;
  const cluster::Change& change = *state.change;
  const BucketProperties& wanted = change.bucket->properties;
  const cluster::Progress arcs = cluster::progress(state, cluster::ArcLists(state));
  object["change"] = {{"n", wanted.n},
                      {"r", quorum(wanted.r)},
                      {"w", quorum(wanted.w)},
                      {"pr", wanted.pr},
                      {"pw", wanted.pw},
                      {"since", rfc3339(change.origin.wall_us)},
                      {"aborting", change.aborting},
                      {"arcs_done", arcs.after},
                      {"arcs", arcs.before + arcs.write_both + arcs.read_new + arcs.after}};
  if (shows_regions(state))
    object["change"]["regions"] = cluster::layout_text(state, wanted.regions);
}

void add_region_warnings(Json& object, const cluster::State& state,
                         const BucketProperties& properties) {
  for (const cluster::RegionReplicas& part :
       cluster::effective_layout(properties, state.table.first)) {
    const auto nodes = std::ranges::count_if(state.table.seats, [&part](const auto& entry) {
      return entry.second.region == part.region && entry.second.weight > 0;
    });
    if (part.n > nodes)
      object["warnings"].push_back(fmt::format(
          "region {} is to store {} replicas, but has {} node{} with data: keys have at most that "
          "many replicas there until more nodes join",
          cluster::region_name(state, part.region), part.n, nodes, nodes == 1 ? "" : "s"));
  }
}

/// What whoever configures a bucket should know of it, if there is anything.
void add_warnings(Json& object, const cluster::State& state, const BucketProperties& properties) {
  if (cluster::has_regions(state)) return add_region_warnings(object, state, properties);
  const std::size_t nodes = state.table.seats.size();
  if (properties.n <= nodes) return;
  const std::string there = nodes == 1 ? "is 1 node" : "are " + std::to_string(nodes) + " nodes";
  object["warnings"] =
      Json::array({"n is " + std::to_string(properties.n) + ", but there " + there +
                   ": keys have at most that many replicas until more nodes join"});
}

/// Call it after add_warnings().
void add_shard_warnings(Json& object, const cluster::StrongBucket& bucket,
                        const BucketProperties& properties) {
  if (properties.shard_mib == 0 && bucket.count() > properties.shards)
    object["warnings"].push_back(
        fmt::format("the bucket keeps its {} shards: shards is a minimum, and shards never merge; "
                    "ouro bucket convert copies it into fewer",
                    bucket.count()));
  if (properties.shard_mib != 0 && properties.watch && bucket.count() == 1)
    object["warnings"].push_back(
        "the bucket grows by size, after which watches are ordered only per shard: set shard_mib=0 "
        "if they need a total order");
}

/// `name` is empty for the defaults. A bucket that follows them shows no `regions`, so that it
/// still follows them after a client has sent its properties back.
void add_regions(Json& object, const cluster::State& state, std::string_view name,
                 const BucketProperties& properties) {
  if (!shows_regions(state) && !cluster::is_regional(properties)) return;
  const bool inherits = !name.empty() && properties.has_default_regions();
  object["regions"] = inherits ? "" : cluster::layout_text(state, properties.regions);
  if (inherits) object["default_regions"] = cluster::layout_text(state, properties.regions);
  if (properties.conflicts == cluster::Conflicts::strong)
    object["home"] = properties.home ? cluster::region_name(state, *properties.home) : "";
  else
    object["scope"] = cluster::name(properties.scope);
}

/// All that is told of a bucket besides its name; of the defaults, without one.
void add_bucket(Json& object, const cluster::State& state, std::string_view name,
                const BucketProperties& properties) {
  add_properties(object, properties);
  // The stored value means nothing, and must not pass to an eventual bucket that is made from this.
  if (properties.conflicts == cluster::Conflicts::strong)
    object["sloppy"] = !supports(state.feature_level, Feature::strict_buckets);
  object["type"] = cluster::name(properties.type);
  if (properties.quota != 0 || state.defaults.quota != 0) object["quota"] = properties.quota;
  if (properties.shards != 0) object["shard_mib"] = properties.shard_mib;
  add_regions(object, state, name, properties);
  add_warnings(object, state, properties);
  if (!properties.sloppy && !state.holders.converting.empty() && !cluster::is_strict(state, name))
    object["warnings"].push_back(
        "the bucket is becoming strict: until all nodes have delivered their hints, a read can "
        "miss an earlier write; ouro doctor shows the progress");
  if (const auto strong = state.strong.find(name); strong != state.strong.end())
    add_shard_warnings(object, strong->second, properties);
  add_change(object, state, name);
}

/// Those that are shown and cannot be set: what GET shows may be sent back.
void skip_told(JsonReader& reader) {
  for (const char* const told :
       {"name", "configured", "change", "warnings", "default_regions", "sloppy_chosen"})
    reader.ignore(told);
}

std::optional<Problem> settle_unnamed_scope(const cluster::State& state,
                                            const BucketProperties& present,
                                            BucketProperties& wanted, bool of_defaults) {
  const auto is_spread = [](const BucketProperties& bucket) {
    return bucket.conflicts != cluster::Conflicts::strong && bucket.regions.size() > 1;
  };
  if (wanted.conflicts == cluster::Conflicts::strong || wanted.scope != cluster::Scope::local)
    return std::nullopt;
  if (is_spread(present) && present.scope == wanted.scope) return std::nullopt;
  if (!of_defaults && cluster::follows_defaults(wanted, state.defaults)) {
    wanted.scope = scope_of_followers(state).value_or(wanted.scope);
    return std::nullopt;
  }
  if (!is_spread(wanted) || (!of_defaults && scope_of_followers(state) == wanted.scope))
    return std::nullopt;
  return Problem(
      422, "refused",
      "keys in several regions need a scope, which says where quorums are counted. "
      "scope=global: a majority of all replicas; every region sees the latest write, and "
      "requests wait for other regions. "
      "scope=each: a majority in every region; the same, but one region that is down "
      "fails all requests. "
      "scope=local: a majority in the client's region; fast, and outlives the loss of a "
      "region, but reads and deletes in another region can miss a write, and a region that is cut "
      "off accepts revoked tokens unless auth_max_staleness_seconds is set");
}

}  // namespace

std::string buckets_json(const cluster::State& state) {
  Json defaults = Json::object();
  add_bucket(defaults, state, {}, state.defaults);
  Json buckets = Json::array();
  for (const auto& [name, bucket] : state.buckets) {
    if (bucket.dropped) continue;
    Json entry{{"name", name}};
    add_bucket(entry, state, name, bucket.properties);
    buckets.push_back(std::move(entry));
  }
  return dump_json(Json{
      {"epoch", state.epoch}, {"defaults", std::move(defaults)}, {"buckets", std::move(buckets)}});
}

std::string bucket_json(const cluster::State& state, std::string_view name) {
  const auto at = state.buckets.find(name);
  Json document{{"name", name}, {"configured", at != state.buckets.end() && !at->second.dropped}};
  add_bucket(document, state, name, cluster::bucket(state, name));
  return dump_json(document);
}

Checked<Edited<BucketProperties>> parse_bucket_edit(std::string_view body,
                                                    const cluster::State& state,
                                                    std::string_view name, EditMethod method) {
  JsonReader reader(body.empty() && method == EditMethod::put ? "{}" : body);
  skip_told(reader);
  // These have defaults only at the creation, so a patch cannot reset them.
  for (const char* const count : {"shards", "shard_mib"})
    if (reader.has(count)) reader.number(count);
  nlohmann::json shown = nlohmann::json::object();
  const bool configured = cluster::is_configured(state, std::string(name));
  if (configured) shown = nlohmann::json::parse(bucket_json(state, name));
  for (const std::string& property : superseded_properties(shown, reader)) shown.erase(property);
  keep_omitted(reader, std::move(shown), method, resettable_bucket_properties);
  const BucketProperties present = cluster::bucket(state, name);
  const Checked<BucketProperties> wanted = read_properties(reader, state, present, false);
  if (!wanted) return wanted.error();
  BucketProperties stored = *wanted;
  if (stored.conflicts == cluster::Conflicts::strong) {
    stored = cluster::within_strong_limits(std::move(stored));
    stored.siblings_max = present.siblings_max;  // it has no siblings
  }
  Edited<BucketProperties> edited{*wanted};
  if (configured)
    edited.warnings = lifted_limits(reader, method,
                                    {{"quota", present.quota, stored.quota},
                                     {"value_max", present.value_max, stored.value_max},
                                     {"siblings_max", present.siblings_max, stored.siblings_max}});
  if (present.watch && stored.watch && reader.has("watch") && !reader.flag("watch"))
    edited.warnings.emplace_back("watch stays on while history or old_values is set");
  return edited;
}

Checked<BucketProperties> parse_properties(std::string_view body, const cluster::State& state,
                                           std::string_view name) {
  Checked<Edited<BucketProperties>> edited = parse_bucket_edit(body, state, name, EditMethod::put);
  if (!edited) return edited.error();
  return std::move(edited->properties);
}

Checked<BucketProperties> parse_defaults(std::string_view body, const cluster::State& state) {
  JsonReader reader(body);
  JsonReader defaults(reader.object("defaults"));
  if (auto problem = reader.problem()) return *std::move(problem);
  skip_told(defaults);
  Checked<BucketProperties> wanted = read_properties(defaults, state, state.defaults, true);
  defaults.skip_nulls();
  if (!wanted || defaults.has("scope")) return wanted;
  if (auto problem = settle_unnamed_scope(state, state.defaults, *wanted, true))
    return *std::move(problem);
  return wanted;
}

std::optional<cluster::Scope> scope_of_followers(const cluster::State& state) {
  const bool changing = state.change && state.change->bucket && state.change->bucket->name.empty();
  const BucketProperties& defaults = changing ? state.change->bucket->properties : state.defaults;
  return defaults.regions.size() > 1 ? std::optional(defaults.scope) : std::nullopt;
}

std::optional<Problem> settle_scope(std::string_view request, const cluster::State& state,
                                    const BucketProperties& present, BucketProperties& wanted) {
  JsonReader named(request);
  named.skip_nulls();
  return named.has("scope") ? std::nullopt : settle_unnamed_scope(state, present, wanted, false);
}

}  // namespace ouro::api
