// Turns a stream of bytes, possibly compressed or in another encoding, into UTF-8 lines.
#pragma once

#include "base/result.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::cli {

/// Returns the next piece of a stream, or an empty string at its end.
using ByteSource = std::function<Result<std::string>()>;

/// Yields `bytes`, which must outlive the source, in pieces of at most `piece_size`.
ByteSource source_of(std::string_view bytes, std::size_t piece_size = 65'536);

/// Whether `source` begins like gzip data. It consumes nothing.
Result<bool> is_gzip(ByteSource& source);
/// Reads gzip data to its end, where its checksum is.
Status verify_gzip(ByteSource source);

/// Decompresses gzip, converts to UTF-8 and drops a byte order mark. With an empty `encoding`,
/// UTF-16 and UTF-32 are recognized by that mark and all else passes unchanged. Fails for input
/// that is recognizably not text, such as a workbook or one that begins with NUL bytes.
Result<ByteSource> decoded_source(ByteSource raw, const std::string& encoding);

/// A buffer over a source that counts lines. LF, CR and CRLF each end one.
///
/// A failure of the source looks like the end of the input; callers check error() there.
class TextInput {
 public:
  explicit TextInput(ByteSource source, std::uint64_t first_line = 1);

  /// The buffered text: at least `least` bytes unless the input ends first. Valid until the next
  /// call of ahead() or peek().
  std::string_view ahead(std::size_t least = 1);

  /// The next byte, or nothing at the end.
  std::optional<char> peek();

  /// Consumes `count` bytes of ahead().
  void skip(std::size_t count);

  std::uint64_t line() const { return line_; }
  const std::optional<Error>& error() const { return error_; }

 private:
  ByteSource source_;
  std::string buffer_;
  std::size_t at_ = 0;
  std::uint64_t line_;
  bool after_cr_ = false;
  bool ended_ = false;
  std::optional<Error> error_;
};

}  // namespace ouro::cli
