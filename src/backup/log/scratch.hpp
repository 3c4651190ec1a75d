// Temporary storage for more keys than fit into memory.
#pragma once

#include "base/result.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace ouro::backup {

/// An ordered map that ends with this object. One thread fills it and calls seal(); then any
/// threads may read it.
class Scratch {
 public:
  using Visit = std::function<bool(std::string_view key, std::string_view value)>;

  virtual ~Scratch() = default;

  virtual Status put(std::string_view key, std::string_view value) = 0;
  virtual Status seal() = 0;
  virtual Result<bool> contains(std::string_view key) = 0;
  /// Visits the entries from `start` on, until `visit` returns false.
  virtual Status scan(const std::string& start, const Visit& visit) = 0;
};

}  // namespace ouro::backup
