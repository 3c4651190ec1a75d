#include "runtime/backup_changes.hpp"

#include "base/coding.hpp"

namespace ouro {
namespace {

constexpr std::uint64_t change_page_version = 1;

}  // namespace

void append_change(std::string& out, const BackupChange& change) {
  put_varint(out, change.stamp);
  put_sized(out, change.key);
  put_sized(out, change.record);
  put_varint(out, change.purged ? 1 : 0);
}

Status for_each_change(std::string_view changes,
                       const std::function<Status(const BackupChange&)>& visit) {
  for (Reader reader(changes); !reader.rest().empty();) {
    BackupChange change;
    change.stamp = reader.varint();
    change.key = reader.sized();
    change.record = reader.sized();
    change.purged = reader.varint_up_to(1) == 1;
    if (!reader.ok() || change.key.empty())
      return Error{ErrorCode::corruption, "a change does not decode"};
    if (Status visited = visit(change); !visited) return visited;
  }
  return {};
}

std::string encode_change_page(const ChangePage& page) {
  std::string bytes;
  put_varint(bytes, change_page_version);
  put_sized(bytes, page.cursor);
  for (const std::uint64_t number : {page.resolved, page.clock, page.time, page.epoch})
    put_varint(bytes, number);
  put_varint(bytes, page.more ? 1 : 0);
  put_sized(bytes, page.changes);
  return bytes;
}

Result<ChangePage> decode_change_page(std::string_view bytes) {
  Reader reader(bytes);
  const std::uint64_t version = reader.varint();
  if (reader.ok() && version != change_page_version)
    return Error{ErrorCode::unsupported, "the node sent changes of version " +
                                             std::to_string(version) + "; use a newer ouro"};
  ChangePage page;
  page.cursor = reader.sized();
  for (std::uint64_t* const number : {&page.resolved, &page.clock, &page.time, &page.epoch})
    *number = reader.varint();
  page.more = reader.varint_up_to(1) == 1;
  page.changes = reader.sized();
  if (!reader.finished() || page.cursor.empty())
    return Error{ErrorCode::corruption, "a page of changes does not decode"};
  return page;
}

}  // namespace ouro
