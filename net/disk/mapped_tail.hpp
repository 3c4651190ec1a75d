// The end of a growing file, mapped into memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

namespace ouro::net {

/// Appends small pieces to a file without a system call for each. A byte that was copied here is
/// the system's, as after write(2): it survives the process, and a sync of the file makes it
/// durable. For one thread at a time.
///
/// The file is made longer than its content meanwhile: after a crash zeros may follow it.
class MappedTail {
 public:
  MappedTail() = default;
  ~MappedTail() { unmap(); }
  MappedTail(const MappedTail&) = delete;
  MappedTail& operator=(const MappedTail&) = delete;

  /// Puts the concatenation of `parts` at `offset` of `file`, whose blocks exist up to `allocated`
  /// and whose content ends at `offset`. False if that must be done by writing: there is no room,
  /// or the disk has something to say. Then nothing is known of the bytes from `offset` on.
  bool append(int file, std::uint64_t offset, std::uint64_t allocated,
              std::span<const std::string_view> parts);

  /// Whether the file may be longer than its content.
  bool used() const noexcept { return used_; }

 private:
  bool move_to(int file, std::uint64_t offset, std::uint64_t allocated);
  void unmap();

  char* memory_ = nullptr;
  std::uint64_t begin_ = 0, end_ = 0;  // of the file, that are mapped
  bool used_ = false;
  bool refused_ = false;  // the system does not map this file: not asked again
};

}  // namespace ouro::net
