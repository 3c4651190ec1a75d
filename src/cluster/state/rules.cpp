#include "cluster/state/rules.hpp"

#include "base/text.hpp"
#include "cluster/state/layouts.hpp"
#include "cluster/state/quorum.hpp"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>

namespace ouro::cluster {
namespace {

bool control_character(char c) {
  const auto byte = static_cast<unsigned char>(c);
  return byte < 0x20 || byte == 0x7f;
}

Status check_text(std::string_view what, std::string_view text, std::size_t limit) {
  if (text.size() > limit)
    return invalid(std::string(what) + " has " + std::to_string(text.size()) +
                   " bytes; the limit is " + std::to_string(limit));
  if (std::ranges::any_of(text, control_character))
    return invalid(std::string(what) + " has a control character");
  return {};
}

Status check_votes(std::string_view what, unsigned votes, std::string_view limit, unsigned n) {
  if (votes <= n) return {};
  return invalid(std::string(what) + " is " + std::to_string(votes) +
                 ": it must be 0 (a majority) or up to " + std::string(limit) + ", which is " +
                 std::to_string(n));
}

// Primaries are some of those who must answer anyway.
Status check_primaries(std::string_view what, unsigned primaries, std::string_view of,
                       unsigned votes, unsigned n) {
  const std::size_t all = cluster::votes(votes, n);
  if (primaries <= all) return {};
  return invalid(std::string(what) + " is " + std::to_string(primaries) +
                 ": it must be between 0 and " + std::string(of) + ", which is " +
                 std::to_string(all));
}

Status check_strong_properties(const BucketProperties& properties) {
  if (properties.conflicts != Conflicts::strong) {
    if (properties.home) return invalid("home applies only to buckets with conflict=strong");
    if (properties.shard_mib != 0)
      return invalid("shard_mib applies only to buckets with conflict=strong");
    if (properties.shards == 0) return {};
    return invalid("shards applies only to buckets with conflict=strong");
  }
  if (!std::has_single_bit(properties.shards) || properties.shards > shards_max)
    return invalid("shards is " + std::to_string(properties.shards) +
                   ": it must be a power of two from 1 to " + std::to_string(shards_max));
  if (properties.shard_mib > shard_mib_max)
    return invalid("shard_mib is " + std::to_string(properties.shard_mib) +
                   ": it must be 0 (never grow by size) to " + std::to_string(shard_mib_max));
  if (properties.scope != Scope::local)
    return invalid("scope does not apply to a strong bucket: leave it out");
  if (properties.n > StateLimits::n)
    return invalid("regions has " + std::to_string(properties.n) +
                   " replicas in all; a strong bucket may have up to " +
                   std::to_string(StateLimits::n));
  if (properties.home &&
      std::ranges::count(properties.regions, *properties.home, &RegionReplicas::region) == 0)
    return invalid("home must be one of the regions that the property regions lists");
  const BucketProperties usual;
  if (properties.r != usual.r || properties.w != usual.w || properties.pr != usual.pr ||
      properties.pw != usual.pw || properties.durability != usual.durability ||
      properties.sloppy != usual.sloppy || properties.require_context ||
      properties.siblings_max != usual.siblings_max)
    return invalid(
        "r, w, pr, pw, durability, sloppy, require_context and siblings_max do not apply to a "
        "strong bucket: leave them out");
  return {};
}

Status check_history_properties(const BucketProperties& properties) {
  constexpr std::uint64_t seconds_min = 600, day = 86'400, mib_max = 1U << 20;
  const bool is_strong = properties.conflicts == Conflicts::strong;
  const std::uint64_t seconds = properties.history_seconds;
  if (seconds != 0 && (seconds < seconds_min || seconds > (is_strong ? 35 * day : day)))
    return invalid("history is " + std::to_string(seconds) +
                   " seconds: it must be 0 (unset) or 10m to " +
                   (is_strong ? "35d" : "24h; only a strong bucket can keep up to 35d"));
  if (properties.history_mib > mib_max)
    return invalid("history_mib is " + std::to_string(properties.history_mib) +
                   ": it must be 0 (the default) to " + std::to_string(mib_max));
  if (properties.old_values && !is_strong)
    return invalid("old_values applies only to buckets with conflict=strong");
  if ((seconds != 0 || properties.old_values) && !properties.watch)
    return invalid("history and old_values need watch=true");
  if (properties.aws_settings != AwsSettings::enforce && properties.type != BucketType::dynamodb)
    return invalid("aws_settings applies only to buckets with type=dynamodb");
  return {};
}

Status check_replicas(const BucketProperties& properties) {
  const Layout& layout = properties.regions;
  if (layout.empty()) {
    if (properties.n >= 1 && properties.n <= StateLimits::n) return {};
    return invalid("n is " + std::to_string(properties.n) + ": it must be 1 to " +
                   std::to_string(StateLimits::n));
  }
  for (const RegionReplicas& part : layout) {
    if (part.n < 1 || part.n > RegionLimits::replicas)
      return invalid("regions has " + std::to_string(part.n) +
                     " replicas in one region: it must be 1 to " +
                     std::to_string(RegionLimits::replicas));
    if (std::ranges::count(layout, part.region, &RegionReplicas::region) > 1)
      return invalid("regions names a region twice");
  }
  const unsigned sum = replica_count(layout);
  if (sum > RegionLimits::all_replicas)
    return invalid("regions has " + std::to_string(sum) + " replicas in all; the limit is " +
                   std::to_string(RegionLimits::all_replicas));
  if (properties.n == sum) return {};
  return invalid("n is " + std::to_string(properties.n) + ", but regions has " +
                 std::to_string(sum) + " replicas in all: leave n out");
}

Status check_quorums(const BucketProperties& properties) {
  const unsigned list = largest_list(effective_layout(properties, {}), properties.scope);
  const std::string_view limit =
      list == properties.n ? "n" : "the most replicas in one region (unless scope=global)";
  if (const Status votes = check_votes("r", properties.r, limit, list); !votes) return votes;
  if (const Status votes = check_votes("w", properties.w, limit, list); !votes) return votes;
  if (const Status votes = check_primaries("pr", properties.pr, "r", properties.r, list); !votes)
    return votes;
  return check_primaries("pw", properties.pw, "w", properties.w, list);
}

Status check_type(const BucketProperties& properties) {
  if (properties.type == BucketType::value) return {};
  if (properties.type == BucketType::dynamodb) {
    if (properties.conflicts != Conflicts::strong)
      return invalid("type=dynamodb needs conflict=strong");
    if (properties.ttl_seconds != 0)
      return invalid("type=dynamodb needs ttl=0: each table has its own time to live");
    if (properties.placement.empty() || properties.placement == ":") return {};
    return invalid("type=dynamodb places items by their partition key: leave placement out");
  }
  const std::string type = "type=" + std::string(name(properties.type));
  if (properties.conflicts != Conflicts::siblings)
    return invalid(type + " cannot be combined with conflict=" +
                   (properties.conflicts == Conflicts::lww ? "lww" : "strong") +
                   ", because the type merges concurrent writes: choose one of the two");
  if (properties.require_context)
    return invalid(type +
                   " cannot be combined with require_context, because typed buckets use no "
                   "contexts: choose one of the two");
  return {};
}

}  // namespace

Error invalid(std::string message) { return {ErrorCode::invalid_argument, std::move(message)}; }

Status check_node_name(std::string_view name) {
  if (name.empty()) return invalid("a node name must not be empty");
  if (name.find(' ') != std::string_view::npos)
    return invalid("a node name must not contain a space");
  return check_text("the node name", name, StateLimits::name_bytes);
}

Status check_bucket_name(std::string_view name) {
  if (name.empty()) return invalid("a bucket name must not be empty");
  if (name.size() > StateLimits::bucket_name_bytes)
    return invalid("the bucket name has " + std::to_string(name.size()) + " bytes; the limit is " +
                   std::to_string(StateLimits::bucket_name_bytes));
  return {};
}

Status check_region_name(std::string_view name) {
  if (name.empty()) return invalid("a region name must not be empty");
  if (name.find_first_of(" :,=") != std::string_view::npos)
    return invalid("a region name must not contain a space, ':', ',' or '='");
  if (!is_utf8(name)) return invalid("a region name must be UTF-8");
  return check_text("the region name", name, StateLimits::name_bytes);
}

Status check_seat(const Seat& seat, bool dataless) {
  if ((seat.weight == 0 && !dataless) || seat.weight > StateLimits::weight)
    return invalid(
        "the weight is " + std::to_string(seat.weight) + ": it must be " + (dataless ? "0" : "1") +
        " to " + std::to_string(StateLimits::weight) +
        (seat.weight == 0 ? "; to move all data off a node, use ouro cluster leave" : ""));
  return check_text("the zone name", seat.zone, StateLimits::name_bytes);
}

Status check_address(std::string_view host, std::uint16_t http_port, std::uint16_t peer_port) {
  if (host.empty()) return invalid("a node's host must not be empty");
  if (peer_port == 0 || http_port == 0)
    return invalid("a node has port 0: specify the ports on which other nodes reach it");
  return check_text("the host", host, StateLimits::host_bytes);
}

Status check_properties(const BucketProperties& properties) {
  if (const Status stored = check_stored_properties(properties); !stored) return stored;
  if (properties.conflicts == Conflicts::strong && properties.n % 2 == 0)
    return invalid("n is " + std::to_string(properties.n) + ": a strong bucket needs an odd n" +
                   (properties.regions.empty() ? "" : ", which is the sum over its regions"));
  return {};
}

Status check_stored_properties(const BucketProperties& properties) {
  if (const Status typed = check_type(properties); !typed) return typed;
  if (const Status placed = check_replicas(properties); !placed) return placed;
  if (const Status counted = check_quorums(properties); !counted) return counted;
  if (properties.siblings_max < 1 || properties.siblings_max > StateLimits::siblings)
    return invalid("siblings_max is " + std::to_string(properties.siblings_max) +
                   ": it must be 1 to " + std::to_string(StateLimits::siblings));
  if (properties.value_max < 1 || properties.value_max > StateLimits::value_bytes)
    return invalid("value_max is " + std::to_string(properties.value_max) + ": it must be 1 to " +
                   std::to_string(StateLimits::value_bytes) + " bytes");
  if (properties.ttl_seconds > StateLimits::ttl_seconds)
    return invalid("ttl is " + std::to_string(properties.ttl_seconds) + " seconds; the limit is " +
                   std::to_string(StateLimits::ttl_seconds));
  if (properties.conflicts == Conflicts::lww && properties.require_context)
    return invalid(
        "require_context cannot be combined with conflict=lww, which keeps no siblings to resolve: "
        "choose one of the two");
  if (properties.placement.size() > StateLimits::name_bytes)
    return invalid("the placement delimiter may have up to " +
                   std::to_string(StateLimits::name_bytes) + " bytes");
  if (const Status kept = check_history_properties(properties); !kept) return kept;
  return check_strong_properties(properties);
}

Status check_defaults(const BucketProperties& defaults) {
  if (defaults.conflicts == Conflicts::strong)
    return invalid("the defaults cannot be strong: create each strong bucket by name");
  if (defaults.type != BucketType::value)
    return invalid("the defaults cannot have a type: set it on each bucket by name");
  if (defaults.history_seconds != 0 || defaults.history_mib != 0)
    return invalid(
        "the defaults cannot have history or history_mib: set them on each bucket by name");
  if (defaults.regions.empty() ? defaults.layout_family != 0 : !defaults.has_default_regions())
    return invalid("the defaults cannot share the replicas of buckets that name their regions");
  return check_properties(defaults);
}

Status check_origin(const Origin& origin) {
  if (origin.who.size() > StateLimits::who_bytes)
    return invalid("the requester's name is longer than " + std::to_string(StateLimits::who_bytes) +
                   " bytes");
  return {};
}

bool is_loopback(std::string_view host) {
  if (host == "localhost" || host == "::1") return true;
  if (!host.starts_with("127.")) return false;
  return std::ranges::all_of(host, [](char c) { return c == '.' || (c >= '0' && c <= '9'); });
}

Status check_registration(const Registration& registration) {
  if (registration.instance == 0 || registration.run == 0 || registration.boot == 0)
    return invalid("the node's registration lacks an instance, run or boot number");
  return check_address(registration.host, registration.http_port, registration.peer_port);
}

Status check_features(const Features& features, std::uint32_t level) {
  if (features.min < 1 || features.min > features.max)
    return invalid("a node supports feature levels " + std::to_string(features.min) + " to " +
                   std::to_string(features.max) +
                   ": the minimum must be between 1 and the maximum");
  if (level > features.max)
    return Error{ErrorCode::unsupported, "the cluster is at feature level " +
                                             std::to_string(level) +
                                             ", but this build supports only up to " +
                                             std::to_string(features.max) + ": start a newer ouro"};
  if (level < features.min)
    return Error{ErrorCode::unsupported,
                 "the cluster is at feature level " + std::to_string(level) +
                     ", but this build requires at least " + std::to_string(features.min) +
                     ": start an older ouro and raise the level first"};
  return {};
}

BucketProperties within_strong_limits(BucketProperties properties) {
  properties.value_max = std::min(properties.value_max, StateLimits::strong_value_bytes);
  if (properties.type == BucketType::dynamodb) {
    properties.value_max = StateLimits::table_item_bytes;
    properties.placement = ":";
  }
  return properties;
}

}  // namespace ouro::cluster
