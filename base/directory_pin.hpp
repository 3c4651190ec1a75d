// What the implementations and users of FileSystem::pin_directory() share.
#pragma once

#include "base/file_system.hpp"

#include <memory>
#include <string>
#include <utility>

namespace ouro {

/// A handle that keeps `directory` alive, and with it `lock`, the lock of a file in it.
inline std::unique_ptr<FileLock> make_directory_pin(std::shared_ptr<const void> directory,
                                                    std::unique_ptr<FileLock> lock = nullptr) {
  struct Pin final : FileLock {
    std::shared_ptr<const void> held_directory;
    std::unique_ptr<FileLock> held_lock;
  };
  auto pin = std::make_unique<Pin>();
  pin->held_directory = std::move(directory);
  pin->held_lock = std::move(lock);
  return pin;
}

/// The error of FileSystem::verify_pins().
inline Error directory_replaced(const std::string& path) {
  return {ErrorCode::denied,
          path +
              " no longer names the directory that this process opened, as after a mount, an "
              "unmount, a rename or a deletion"};
}

}  // namespace ouro
