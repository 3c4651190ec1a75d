// What a Leadership that writes to a disk of limited size also implements.
#pragma once

#include <cstddef>

namespace ouro::strong {

class DiskRoom {
 public:
  virtual ~DiskRoom() = default;

  /// Whether rows of `bytes` can be logged and applied, with room left for deletes.
  virtual bool has_room_for(std::size_t bytes) const = 0;
};

}  // namespace ouro::strong
