#include "strong/host/slot_loader.hpp"

#include <optional>

namespace ouro::strong {

SlotLoader::SlotLoader(engine::Db& db, ShardId id, RowSlot slot)
    : db_(db),
      prefix_(slot_prefix(id, slot)),
      range_(slot_range(id, slot)),
      load_(db, shard_rows_table) {}

// The first rows of a command may be both loaded and committed, which does no harm.
Result<bool> SlotLoader::take(std::string_view command) {
  if (last_key_.empty() && !engine::check_unused(db_, shard_rows_table, range_)) return false;
  bool loads = command != empty_rows_command();
  std::string key;
  const auto add = [&](std::string_view name, std::optional<std::string_view> value) {
    key.assign(prefix_).append(name);
    // If the files could not be written, install() reports it.
    loads = loads && value && key > last_key_ && load_.add(key, *value);
    last_key_.swap(key);
  };
  if (Status read = for_each_row_change(command, add); !read) return read.error();
  if (!loads || load_.is_due())
    if (Status installed = load_.install(); !installed) return installed.error();
  return loads;
}

}  // namespace ouro::strong
