#include "kv/storage/bucket_size.hpp"

#include "base/hash.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/model/object.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/names.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {
namespace {

class BucketSizeEstimator {
 public:
  BucketSizeEstimator(engine::Db& db, const cluster::View& view, const BucketSizeQuery& query)
      : db_(db), view_(view), query_(query), generation_(view.bucket(query.bucket).generation) {
    const unsigned family = view.bucket(query.bucket).family();
    for (ring::Arc arc = 0; arc < view.ring().arc_count(); ++arc)
      if (std::ranges::count(view.replicas(arc, family).reads, query.self) > 0)
        arcs_.push_back(arc);
  }

  Result<BucketSize> estimate() {
    if (arcs_.empty()) return BucketSize();
    const Result<bool> indexed = is_indexed(db_);
    if (!indexed) return indexed.error();
    Result<BucketSize> named = count_names();
    if (!named || (*indexed && named->accuracy == SizeAccuracy::counted)) return named;
    Result<BucketSize> sampled = sample_tokens();
    if (!sampled || sampled->accuracy == SizeAccuracy::counted || sampled->keys >= named->keys)
      return sampled;
    named->accuracy = SizeAccuracy::lower_bound;
    return named;
  }

 private:
  static constexpr engine::ReadOptions uncached{.fill_cache = false};

  BucketSize empty_part() const {
    return {.share = static_cast<double>(arcs_.size()) / view_.ring().arc_count()};
  }

  /// Adds a key to `size`, unless it has no live value.
  Status add_key(BucketSize& size, std::string_view key, std::string_view record) const {
    const Result<Object> object = decode_record(SharedBytes(nullptr, record));
    if (!object) return object.error();
    bool live = false;
    for (const Sibling& sibling : object->live) {
      if (sibling.removed || expired(sibling, query_.now)) continue;
      live = true;
      size.bytes += static_cast<double>(sibling.value.size());
    }
    if (!live) return {};
    size.keys += 1;
    size.bytes += static_cast<double>(key.size());
    return {};
  }

  struct Name {
    ring::Token token = 0;
    std::string key;
  };
  /// The names with the lowest hashes are a uniform sample, and so is each prefix of them.
  using NamesByHash = std::map<std::uint64_t, Name>;

  Result<BucketSize> count_names() {
    const std::string prefix = names_prefix(query_.bucket, generation_);
    const auto rows = db_.scan(names_table, {prefix, prefix_end(prefix)}, uncached);
    NamesByHash chosen;
    std::size_t visited = 0, bytes = 0, names = 0;
    for (rows->seek_to_first(); rows->valid(); rows->next()) {
      if (++visited > query_.limits.rows || bytes > query_.limits.bytes) break;
      bytes += rows->key().size();
      const Result<NameEntry> entry = decode_name(rows->value());
      if (!entry) return entry.error();
      if (entry->expires != 0 && entry->expires <= query_.now) continue;
      if (!std::ranges::binary_search(arcs_, view_.arc_of(entry->token))) continue;
      ++names;
      const std::string_view key = rows->key().substr(prefix.size());
      const std::uint64_t hash = hash64(key);
      if (chosen.size() == query_.limits.lookups && hash > chosen.rbegin()->first) continue;
      chosen.emplace(hash, Name{entry->token, std::string(key)});
      if (chosen.size() > query_.limits.lookups) chosen.erase(std::prev(chosen.end()));
    }
    if (const Status status = rows->status(); !status) return status.error();
    Result<BucketSize> size = look_up(chosen, names);
    if (size && rows->valid()) size->accuracy = SizeAccuracy::lower_bound;
    return size;
  }

  /// Scales the chosen keys up to all `names`. A deleted key can keep its name for a while.
  Result<BucketSize> look_up(const NamesByHash& chosen, std::size_t names) {
    BucketSize size = empty_part();
    std::size_t read = 0, bytes = 0;
    for (const auto& [hash, name] : chosen) {
      if (bytes > query_.limits.bytes) break;
      const std::string key = data_key({name.token, query_.bucket, generation_, name.key});
      const auto stored = db_.get(data_table, key, uncached);
      if (!stored) return stored.error();
      ++read;
      const std::optional<SharedBytes>& record = *stored;
      if (!record) continue;
      bytes += record->size();
      if (const Status added = add_key(size, name.key, *record); !added) return added.error();
    }
    if (read > 0) scale(size, static_cast<double>(names) / static_cast<double>(read));
    return size;
  }

  /// Reads this node's arcs in order until a limit is reached.
  Result<BucketSize> sample_tokens() {
    const std::uint32_t arc_count = view_.ring().arc_count();
    const double width = static_cast<double>(std::numeric_limits<ring::Token>::max()) / arc_count;
    BucketSize size = empty_part();
    std::size_t visited = 0, bytes = 0, tokens = 0;
    ring::Token last_token = 0;
    double arcs_read = 0;
    for (const ring::Arc arc : arcs_) {
      const auto rows = db_.scan(data_table, arc_range({arc, 1, arc_count}), uncached);
      for (rows->seek_to_first(); rows->valid(); rows->next()) {
        const Result<DataKey> key = parse_data_key(rows->key());
        if (!key) return key.error();
        if (++visited > query_.limits.rows || bytes > query_.limits.bytes ||
            tokens > query_.limits.tokens_max) {
          arcs_read += static_cast<double>(key->token - ring::first_token(arc, arc_count)) / width;
          return extrapolate(size, tokens, arcs_read);
        }
        bytes += rows->key().size() + rows->value().size();
        if (key->bucket != query_.bucket || key->generation != generation_) continue;
        const double keys_before = size.keys;
        if (const Status added = add_key(size, key->key, rows->value()); !added)
          return added.error();
        if (size.keys == keys_before || (tokens > 0 && key->token == last_token)) continue;
        ++tokens;
        last_token = key->token;
      }
      if (const Status status = rows->status(); !status) return status.error();
      arcs_read += 1;
    }
    return size;
  }

  /// Keys that a bucket's placement puts on one token are one observation.
  BucketSize extrapolate(BucketSize size, std::size_t tokens, double arcs_read) const {
    const bool enough = tokens >= query_.limits.tokens_min;
    size.accuracy = enough ? SizeAccuracy::sampled : SizeAccuracy::lower_bound;
    if (enough) scale(size, static_cast<double>(arcs_.size()) / arcs_read);
    return size;
  }

  static void scale(BucketSize& size, double factor) {
    size.keys *= factor;
    size.bytes *= factor;
  }

  engine::Db& db_;
  const cluster::View& view_;
  const BucketSizeQuery& query_;
  const std::uint64_t generation_;
  std::vector<ring::Arc> arcs_;  // ascending
};

}  // namespace

Result<BucketSize> estimate_bucket_size(engine::Db& db, const cluster::View& view,
                                        const BucketSizeQuery& query) {
  return BucketSizeEstimator(db, view, query).estimate();
}

}  // namespace ouro::kv
