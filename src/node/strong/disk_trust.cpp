#include "node/strong/disk_trust.hpp"

#include "base/coding.hpp"
#include "node/storage.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::node {
namespace {

constexpr std::string_view disk_trust_key = "strong";
constexpr std::uint8_t disk_trust_version = 1;

}  // namespace

Result<DiskTrust> read_disk_trust(engine::Db& meta) {
  const auto row = meta.get(system_table, disk_trust_key);
  if (!row) return row.error();
  DiskTrust trust;
  if (!*row) return trust;
  Reader reader((*row)->view());
  if (reader.fixed<std::uint8_t>() > disk_trust_version)
    return Error{ErrorCode::unsupported, "the record of the shard replicas needs a newer ouro"};
  trust.identity.promises = reader.fixed<std::uint64_t>();
  trust.identity.content = reader.fixed<std::uint64_t>();
  trust.founded_up_to = static_cast<cluster::Era>(reader.varint_up_to(cluster::era_max));
  trust.doubt = static_cast<DiskDoubt>(reader.varint_up_to(2));
  trust.repairs = reader.fixed<std::uint64_t>();
  if (reader.finished()) return trust;
  return Error{ErrorCode::corruption, "the record of the shard replicas in `meta` is corrupt"};
}

Status write_disk_trust(engine::Db& meta, const DiskTrust& trust) {
  std::string row;
  put_fixed(row, disk_trust_version);
  put_fixed(row, trust.identity.promises);
  put_fixed(row, trust.identity.content);
  put_varint(row, trust.founded_up_to);
  put_varint(row, static_cast<std::uint64_t>(trust.doubt));
  put_fixed(row, trust.repairs);
  engine::Batch batch;
  batch.put(system_table, disk_trust_key, row);
  const auto written = meta.commit_sync(std::move(batch), engine::Durability::disk);
  return written ? Status() : Status(written.error());
}

Status record_disk_doubt(engine::Db& meta, DiskDoubt doubt) {
  Result<DiskTrust> trust = read_disk_trust(meta);
  if (!trust) return trust.error();
  trust->doubt = std::max(trust->doubt, doubt);
  return write_disk_trust(meta, *trust);
}

}  // namespace ouro::node
