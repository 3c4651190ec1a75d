#include "cli/interchange/spool.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <utility>

namespace ouro::cli {
namespace {

class Spool {
 public:
  explicit Spool(std::string_view head) : head_(head) {}
  ~Spool() {
    if (tail_ >= 0) ::close(tail_);
  }
  Spool(const Spool&) = delete;
  Spool& operator=(const Spool&) = delete;

  /// Moves the rest of `input` to the file.
  Status append(TextInput& input) {
    if (!input.peek()) return {};
    std::error_code error;
    std::string path = (std::filesystem::temp_directory_path(error) / "ouro-XXXXXX").string();
    if (error) return failure(error.value());
    tail_ = ::mkostemp(path.data(), O_CLOEXEC);
    if (tail_ < 0 || ::unlink(path.c_str()) != 0) return failure(errno);
    for (std::string_view text = input.ahead(); !text.empty(); text = input.ahead()) {
      const ssize_t written = ::write(tail_, text.data(), text.size());
      if (written < 0) return failure(errno);
      input.skip(static_cast<std::size_t>(written));
    }
    return {};
  }

  /// Empty at the end.
  Result<std::string> piece_at(std::size_t offset) const {
    constexpr std::size_t piece_size = 65'536;
    if (offset < head_.size() || tail_ < 0) return head_.substr(offset, piece_size);
    std::string piece(piece_size, '\0');
    const ssize_t size =
        ::pread(tail_, piece.data(), piece.size(), static_cast<off_t>(offset - head_.size()));
    if (size < 0) return failure(errno);
    piece.resize(static_cast<std::size_t>(size));
    return piece;
  }

 private:
  static Error failure(int number) {
    return {ErrorCode::io, std::string("cannot use a temporary file: ") + std::strerror(number)};
  }

  const std::string head_;
  int tail_ = -1;
};

ByteSource spool_followed_by(const std::shared_ptr<const Spool>& spool, TextInput input) {
  return
      [spool, rest = std::move(input), offset = std::size_t{0}]() mutable -> Result<std::string> {
        Result<std::string> piece = spool->piece_at(offset);
        if (piece) offset += piece->size();
        if (!piece || !piece->empty()) return piece;
        *piece = rest.ahead();
        rest.skip(piece->size());
        if (piece->empty() && rest.error()) return *rest.error();
        return piece;
      };
}

}  // namespace

Lookahead spool_input(TextInput& input, std::size_t memory_max) {
  const std::uint64_t line = input.line();
  const std::string_view head = input.ahead(memory_max).substr(0, memory_max);
  const auto spool = std::make_shared<Spool>(head);
  input.skip(head.size());
  const Status status = spool->append(input);
  const ByteSource failing = [status] { return Result<std::string>(status.error()); };
  Lookahead lookahead{spool_followed_by(spool, status ? input : TextInput(failing)), status};
  input = TextInput(spool_followed_by(spool, std::move(input)), line);
  return lookahead;
}

}  // namespace ouro::cli
