#include "cli/interchange/text_input.hpp"

#include <iconv.h>
#include <unicode/ucnv.h>
#include <zlib.h>

#include <cerrno>
#include <cstdint>
#include <memory>
#include <utility>

// An empty stand-in for ICU's data. Recognizing a byte order mark reads none of it, but would make
// a static link include all 31 MB. ICU rejects the stand-in if a function does need data.
extern "C" {
alignas(16) extern const char U_ICUDATA_ENTRY_POINT[64] = {};
}

namespace ouro::cli {
namespace {

constexpr std::size_t decoded_piece_size = 65'536;
constexpr std::size_t magic_size = 4;
constexpr std::string_view gzip_magic = "\x1f\x8b";

Error bad_stream(std::string message) { return {ErrorCode::invalid_argument, std::move(message)}; }

/// Returns the first bytes of `source` and leaves them to be read again.
Result<std::string> sniff(ByteSource& source) {
  std::string head;
  bool ended = false;
  while (head.size() < magic_size && !ended) {
    const Result<std::string> piece = source();
    if (!piece) return piece.error();
    head += *piece;
    ended = piece->empty();
  }
  std::string magic = head.substr(0, magic_size);
  source = [head = std::move(head), ended, rest = std::move(source)]() mutable {
    return head.empty() && !ended ? rest() : Result<std::string>(std::exchange(head, {}));
  };
  return magic;
}

/// Decompresses one or more concatenated gzip members. Zeros may follow the last, as on a tape.
class Gunzip {
 public:
  explicit Gunzip(ByteSource source) : source_(std::move(source)) {
    constexpr int gzip_wrapper = 16;
    inflateInit2(&stream_, MAX_WBITS + gzip_wrapper);  // inflate() reports a failure of this
  }
  ~Gunzip() { inflateEnd(&stream_); }
  Gunzip(const Gunzip&) = delete;
  Gunzip& operator=(const Gunzip&) = delete;

  Result<std::string> next() {
    std::string out(decoded_piece_size, '\0');
    stream_.next_out = reinterpret_cast<Bytef*>(out.data());
    stream_.avail_out = static_cast<uInt>(out.size());
    while (stream_.avail_out == out.size()) {
      if (stream_.avail_in == 0) {
        Result<std::string> piece = source_();
        if (!piece) return piece;
        if (piece->empty() && in_member_) return bad_stream("the gzip data is truncated");
        if (piece->empty()) break;
        input_ = *std::move(piece);
        stream_.next_in = reinterpret_cast<Bytef*>(input_.data());
        stream_.avail_in = static_cast<uInt>(input_.size());
      }
      padded_ = padded_ || (!in_member_ && *stream_.next_in == 0);
      if (padded_) {
        const std::size_t unread = std::exchange(stream_.avail_in, 0U);
        if (input_.find_first_not_of('\0', input_.size() - unread) == std::string::npos) continue;
        return bad_stream("the gzip data is corrupt: data follows its padding");
      }
      const int status = inflate(&stream_, Z_NO_FLUSH);
      if (status != Z_OK && status != Z_STREAM_END)
        return bad_stream(std::string("the gzip data is corrupt: ") +
                          (stream_.msg != nullptr ? stream_.msg : zError(status)));
      in_member_ = status == Z_OK;
      if (!in_member_) inflateReset(&stream_);
    }
    out.resize(out.size() - stream_.avail_out);
    return out;
  }

 private:
  ByteSource source_;
  std::string input_;
  z_stream stream_{};
  bool in_member_ = false;
  bool padded_ = false;
};

class Transcoder {
 public:
  Transcoder(ByteSource source, std::string encoding, iconv_t converter)
      : source_(std::move(source)), encoding_(std::move(encoding)), converter_(converter) {}
  ~Transcoder() { iconv_close(converter_); }
  Transcoder(const Transcoder&) = delete;
  Transcoder& operator=(const Transcoder&) = delete;

  Result<std::string> next() {
    for (;;) {
      std::string out(decoded_piece_size, '\0');
      char *from = input_.data(), *to = out.data();
      std::size_t from_left = input_.size(), to_left = out.size();
      const bool invalid =
          iconv(converter_, &from, &from_left, &to, &to_left) == std::string::npos &&
          errno == EILSEQ;
      input_.erase(0, input_.size() - from_left);
      out.resize(out.size() - to_left);
      if (!out.empty()) return out;
      Result<std::string> piece = invalid ? std::string() : source_();
      if (!piece || (piece->empty() && input_.empty())) return piece;
      if (piece->empty())
        return bad_stream("the text is not valid " + encoding_ + "; pass the right --encoding");
      input_ += *piece;
    }
  }

 private:
  ByteSource source_;
  std::string encoding_;
  iconv_t converter_;
  std::string input_;
};

/// UTF-16 or UTF-32 with its byte order, or "". UTF-8 needs no conversion, and the mark of UTF-7 is
/// also plain text.
std::string encoding_of_mark(std::string_view magic) {
  UErrorCode status = U_ZERO_ERROR;
  const char* const found = ucnv_detectUnicodeSignature(
      magic.data(), static_cast<std::int32_t>(magic.size()), nullptr, &status);
  const std::string name = found != nullptr ? found : "";
  return name.starts_with("UTF-16") || name.starts_with("UTF-32") ? name : "";
}

}  // namespace

ByteSource source_of(std::string_view bytes, std::size_t piece_size) {
  return [bytes, piece_size]() mutable -> Result<std::string> {
    std::string piece(bytes.substr(0, piece_size));
    bytes.remove_prefix(piece.size());
    return piece;
  };
}

Result<bool> is_gzip(ByteSource& source) {
  const Result<std::string> magic = sniff(source);
  if (!magic) return magic.error();
  return magic->starts_with(gzip_magic);
}

Status verify_gzip(ByteSource source) {
  for (Gunzip gunzip(std::move(source));;) {
    const Result<std::string> piece = gunzip.next();
    if (!piece) return piece.error();
    if (piece->empty()) return {};
  }
}

Result<ByteSource> decoded_source(ByteSource raw, const std::string& encoding) {
  ByteSource source = std::move(raw);
  Result<std::string> magic = sniff(source);
  if (magic && magic->starts_with(gzip_magic)) {
    source = [gunzip = std::make_shared<Gunzip>(std::move(source))] { return gunzip->next(); };
    magic = sniff(source);
  }
  if (!magic) return magic.error();
  if (*magic == "PK\3\4" || *magic == "\xd0\xcf\x11\xe0")
    return bad_stream("the file is a workbook or a ZIP archive; save it as CSV, or extract it");
  if (*magic == "\x28\xb5\x2f\xfd" || *magic == "\xfd\x37zX")
    return bad_stream("the file is compressed with zstd or xz; decompress it, or use gzip");
  const std::string name = encoding.empty() ? encoding_of_mark(*magic) : encoding;
  if (name.empty() && magic->substr(0, 2).contains('\0'))
    return bad_stream(
        "the file begins with NUL bytes, so it is not UTF-8; pass --encoding, such as --encoding "
        "UTF-16LE");
  if (!name.empty()) {
    iconv_t converter = iconv_open("UTF-8", name.c_str());
    if (reinterpret_cast<std::intptr_t>(converter) == -1)
      return bad_stream("unknown encoding \"" + name + R"("; "iconv -l" lists the known ones)");
    source = [text = std::make_shared<Transcoder>(std::move(source), name, converter)] {
      return text->next();
    };
    magic = sniff(source);
    if (!magic) return magic.error();
  }
  constexpr std::string_view bom = "\xef\xbb\xbf";
  if (!magic->starts_with(bom)) return source;
  // sniff() has gathered the mark into the first piece.
  return ByteSource([skipped = bom.size(), rest = std::move(source)]() mutable {
    Result<std::string> piece = rest();
    if (piece) piece->erase(0, std::exchange(skipped, 0));
    return piece;
  });
}

TextInput::TextInput(ByteSource source, std::uint64_t first_line)
    : source_(std::move(source)), line_(first_line) {}

std::string_view TextInput::ahead(std::size_t least) {
  while (buffer_.size() - at_ < least && !ended_) {
    buffer_.erase(0, std::exchange(at_, 0));
    const Result<std::string> piece = source_();
    ended_ = !piece || piece->empty();
    if (piece)
      buffer_ += *piece;
    else
      error_ = piece.error();
  }
  return std::string_view(buffer_).substr(at_);
}

std::optional<char> TextInput::peek() {
  const std::string_view text = ahead();
  return text.empty() ? std::nullopt : std::optional(text.front());
}

void TextInput::skip(std::size_t count) {
  for (const char c : std::string_view(buffer_).substr(at_, count)) {
    if (c == '\r' || (c == '\n' && !after_cr_)) ++line_;
    after_cr_ = c == '\r';
  }
  at_ += count;
}

}  // namespace ouro::cli
