// The values that `ouro bench` writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace ouro::client {

/// Endless text that compresses as records do: words of Zipfian frequency, among random
/// identifiers. It repeats after 4 MiB, which is far beyond a compressor's window. For one thread.
class ValueText {
 public:
  explicit ValueText(std::uint64_t seed);
  /// Overwrites all of `value` with the next part of the text.
  void fill(std::string& value);

 private:
  std::string text_;
  std::size_t position_ = 0;
};

}  // namespace ouro::client
