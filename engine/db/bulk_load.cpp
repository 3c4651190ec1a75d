#include "engine/bulk_load.hpp"

#include "engine/db/db_impl.hpp"
#include "engine/db/loaded_files.hpp"
#include "engine/db/range_edits.hpp"

#include <utility>

namespace ouro::engine {

Status check_unused(Db& db, TableId table, const Range& range) {
  const DbImpl::PinnedTable pinned = dynamic_cast<DbImpl&>(db).pin(table);
  return check_unused(*pinned.state, pinned.id, range);
}

Status BulkLoad::add(std::string_view key, std::string_view value) {
  if (!files_) files_ = dynamic_cast<DbImpl&>(db_).begin_load(table_);
  return files_->add(key, value);
}

bool BulkLoad::is_due() const { return files_ && files_->is_due(); }

Status BulkLoad::install() {
  const std::shared_ptr<LoadedFiles> files = std::exchange(files_, nullptr);
  return files ? dynamic_cast<DbImpl&>(db_).install_load(*files) : Status();
}

}  // namespace ouro::engine
