#include "kv/storage/sweep_mark.hpp"

#include "base/coding.hpp"
#include "kv/flow/committed.hpp"
#include "kv/storage/tables.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace ouro::kv {
namespace {

constexpr std::string_view swept_key = "g";  // in the table `clocks`

}  // namespace

Result<std::uint64_t> swept_up_to(engine::Db& db) {
  const auto row = db.get(clocks_table, swept_key);
  if (!row) return row.error();
  if (!*row) return std::uint64_t{1};
  Reader reader((*row)->view());
  const std::uint64_t generation = reader.varint();
  return reader.finished() ? generation : 1;  // only costs another sweep
}

Task<Status> record_swept(engine::Db& db, std::uint64_t generation) {
  engine::Batch batch;
  std::string value;
  put_varint(value, generation);
  batch.put(clocks_table, swept_key, value);
  return committed(db, std::move(batch), engine::Durability::disk);
}

}  // namespace ouro::kv
