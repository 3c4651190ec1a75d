#include "backup/operations/convert_checks.hpp"

#include "base/hash.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <bit>
#include <set>
#include <utility>

namespace ouro::backup {
namespace {

void add_example(Obstacle& obstacle, std::string_view example) {
  if (obstacle.count++ < obstacle_examples_max) obstacle.examples.emplace_back(example);
}

}  // namespace

KeyRules key_rules(const std::string& from, const std::string& to) {
  nlohmann::json source = nlohmann::json::parse(from), target = nlohmann::json::parse(to);
  KeyRules rules{source["type"] == "document", target["type"] == "document",
                 target["type"] == "counter"};
  rules.from_typed = rules.from_documents || source["type"] == "counter";
  if (from == to) return rules;
  rules.single_value = target["conflict"] != "siblings";
  // Eventually consistent buckets waive the limit for values that they had before.
  if (target["conflict"] == "strong") rules.value_max = target.value("value_max", rules.value_max);
  return rules;
}

void KeySurvey::add(const BackupRecord& record) {
  ++keys_;
  bytes_ += record.key.size();
  if (rules_.single_value && record.values.size() > 1) add_example(several_, record.key);
  const auto is_large = [this](const RecordValue& value) {
    return value.bytes.size() > rules_.value_max;
  };
  if (std::ranges::any_of(record.values, is_large)) add_example(large_, record.key);
  std::set<std::uint64_t> seen;  // a repeated write can leave equal siblings
  for (const RecordValue& value : record.values) {
    bytes_ += value.bytes.size() + value.meta.size() + value.content_type.size();
    std::uint64_t hash = hash64(record.key, value.expires == 0 ? 0 : 1);
    hash = hash64(value.bytes, hash64(value.content_type, hash));
    // The metadata of a document is with its first part, which may expire.
    if (!rules_.to_documents) hash = hash64(value.meta, hash);
    if (record.values.size() > 1 && !seen.insert(hash).second) continue;
    Digest& digest = value.expires == 0 ? lasting_ : expiring_;
    digest = {digest.count + 1, digest.sum + hash};
    if (value.expires > began_)
      ++lifetimes_.at(static_cast<std::size_t>(std::bit_width(value.expires - began_)));
  }
}

std::vector<Obstacle> KeySurvey::obstacles() const {
  std::vector<Obstacle> found;
  if (several_.count > 0 && rules_.from_documents)
    found.push_back({"field_expiry", "documents whose fields expire at different times",
                     "give each one expiry, with ouro patch --renew or ouro put", several_.count,
                     several_.examples});
  else if (several_.count > 0)
    found.push_back({"siblings", "keys with siblings",
                     "resolve each with ouro edit or ouro put, or keep the latest of all with ouro "
                     "bucket set BUCKET conflict=lww",
                     several_.count, several_.examples});
  if (large_.count > 0)
    found.push_back({"too_large", fmt::format("values of more than {} bytes", rules_.value_max),
                     "move them to another bucket or split them; value_max can be at most 1 MiB",
                     large_.count, large_.examples});
  return found;
}

bool KeySurvey::matches(const KeySurvey& copy, WallTime now) const {
  constexpr WallTime clock_margin = 2'000'000;
  if (lasting_ != copy.lasting_) return false;
  if (copy.expiring_.count >= expiring_.count) return expiring_ == copy.expiring_;
  const WallTime passed = std::max(now, began_) - began_ + clock_margin;
  std::uint64_t unexpired = 0;
  for (auto width = static_cast<std::size_t>(std::bit_width(passed)) + 1; width < lifetimes_.size();
       ++width)
    unexpired += lifetimes_.at(width);
  return copy.expiring_.count >= unexpired;
}

std::vector<Obstacle> cluster_obstacles(const ConversionState& state, std::uint64_t bytes,
                                        unsigned copies) {
  constexpr double log_and_compaction_factor = 1.5, mib = 1 << 20;
  std::vector<Obstacle> found;
  if (state.leases > 0)
    found.push_back({"leases", "live leases, with their locks and keys",
                     "stop their holders, and revoke them or wait until they expire", state.leases,
                     state.lease_examples});
  Obstacle full{"disk", "nodes with too little disk space", "free space there, or add nodes"};
  for (const NodeDisk& disk : state.disks) {
    const double needed =
        static_cast<double>(bytes) * disk.share * copies * log_and_compaction_factor;
    const auto available = static_cast<double>(disk.free);
    if (needed > available)
      add_example(full, fmt::format("{} has {:.0f} MiB free, and needs about {:.0f} MiB", disk.node,
                                    available / mib, needed / mib));
  }
  if (full.count > 0) found.push_back(std::move(full));
  return found;
}

}  // namespace ouro::backup
