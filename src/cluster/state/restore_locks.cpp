#include "cluster/state/restore_locks.hpp"

#include "base/coding.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "base/text.hpp"

namespace ouro::cluster {

const RestoreLock* lock_of_key(RestoreLocks locks, std::string_view key) {
  for (const RestoreLock& lock : locks)
    if (key.starts_with(lock.prefix)) return &lock;
  return nullptr;
}

const RestoreLock* lock_in_range(RestoreLocks locks, std::string_view start, std::string_view end) {
  for (const RestoreLock& lock : locks)
    if ((end.empty() || lock.prefix < end) &&
        (start < lock.prefix || start.starts_with(lock.prefix)))
      return &lock;
  return nullptr;
}

std::string restore_name(std::uint64_t restore) {
  std::string bytes;
  put_big64(bytes, restore);
  return to_hex(bytes);
}

std::string restoring_text(std::string_view bucket, const RestoreLock& lock) {
  if (lock.converts) return converting_text(bucket);
  return (lock.prefix.empty() ? "bucket " : "this part of bucket ") + std::string(bucket) +
         " is being restored; nothing was done: retry later. If the restore was interrupted, "
         "repeat "
         "it, or abandon it with: ouro api DELETE /v1/backup/restores/" +
         restore_name(lock.restore);
}

std::string converting_text(std::string_view bucket) {
  return "bucket " + std::string(bucket) +
         " is being converted; nothing was done: retry later. If the conversion was interrupted, "
         "repeat its command, or undo it with: " +
         shell_command(
             with_operands({"ouro", "bucket", "convert", "--abort"}, {std::string(bucket)}));
}

std::string convert_command(std::string_view bucket, std::string_view property) {
  return shell_command(
      with_operands({"ouro", "bucket", "convert"}, {std::string(bucket), std::string(property)}));
}

}  // namespace ouro::cluster
