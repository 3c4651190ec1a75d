#include "kv/repair/region_backlog.hpp"

#include "base/coding.hpp"
#include "kv/model/object.hpp"
#include "kv/model/partial_record.hpp"
#include "kv/model/retries.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <cstdint>

namespace ouro::kv {
namespace {

void count_overdue(std::string_view key, std::string_view record, const RegionBacklogQuery& query,
                   RegionBacklog& backlog) {
  const WallTime expiry = last_expiry(record);
  if (expiry == 0 || expiry > query.expired_before) return;
  const Result<Object> object = decode_any_record(SharedBytes(nullptr, record));
  if (!object) return;
  const auto has_records = [](const Sibling& value) { return remains_of(value).has_value(); };
  if (expiry <= query.horizon && std::ranges::none_of(object->live, has_records)) return;
  const bool is_value = !std::ranges::all_of(object->live, &Sibling::removed);
  ++(is_value ? backlog.expired_values : backlog.idempotency_records);
  backlog.bytes += key.size() + whole_record_size(record);
}

}  // namespace

Result<RegionBacklog> sample_backlog(engine::Db& db, const RegionBacklogQuery& query,
                                     const std::function<double(ring::Token)>& share_before) {
  engine::ReadOptions options;
  options.fill_cache = false;
  options.body = no_bytes;
  const auto rows = db.scan(data_table, {}, options);
  RegionBacklog backlog;
  std::size_t count = 0, bytes = 0;
  for (rows->seek_to_first(); rows->valid() && count < query.rows && bytes < query.bytes;
       rows->next(), ++count) {
    bytes += rows->key().size() + rows->value().size();
    count_overdue(rows->key(), rows->value(), query, backlog);
  }
  if (const Status status = rows->status(); !status) return status.error();
  if (!rows->valid()) return backlog;
  // The lower bound limits the error if many keys share the first tokens.
  const double share = std::max(share_before(Reader(rows->key()).big64()), 1e-6);
  for (std::uint64_t* figure :
       {&backlog.expired_values, &backlog.idempotency_records, &backlog.bytes})
    *figure = static_cast<std::uint64_t>(static_cast<double>(*figure) / share);
  return backlog;
}

}  // namespace ouro::kv
