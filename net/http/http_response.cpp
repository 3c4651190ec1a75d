#include "net/http/http_response.hpp"

#include "base/check.hpp"
#include "net/http/http_codec.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>

namespace ouro::net {
namespace {

/// One system call takes at most this many buffers from Asio.
constexpr std::size_t buffers_max = 64;

struct Reason {
  unsigned status;
  std::string_view text;
};
constexpr Reason reasons[] = {
    {200, "OK"},
    {201, "Created"},
    {202, "Accepted"},
    {204, "No Content"},
    {206, "Partial Content"},
    {300, "Multiple Choices"},
    {302, "Found"},
    {304, "Not Modified"},
    {307, "Temporary Redirect"},
    {308, "Permanent Redirect"},
    {400, "Bad Request"},
    {401, "Unauthorized"},
    {403, "Forbidden"},
    {404, "Not Found"},
    {405, "Method Not Allowed"},
    {406, "Not Acceptable"},
    {408, "Request Timeout"},
    {409, "Conflict"},
    {410, "Gone"},
    {411, "Length Required"},
    {412, "Precondition Failed"},
    {413, "Content Too Large"},
    {414, "URI Too Long"},
    {415, "Unsupported Media Type"},
    {416, "Range Not Satisfiable"},
    {417, "Expectation Failed"},
    {421, "Misdirected Request"},
    {422, "Unprocessable Content"},
    {428, "Precondition Required"},
    {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"},
    {500, "Internal Server Error"},
    {501, "Not Implemented"},
    {503, "Service Unavailable"},
    {504, "Gateway Timeout"},
    {507, "Insufficient Storage"},
};

/// May be empty: clients look at the number.
std::string_view reason(unsigned status) {
  for (const Reason& known : reasons)
    if (known.status == status) return known.text;
  return {};
}

/// Counts the bytes that has_control() looks for. The result may be too high, but never too low.
std::size_t count_controls(std::string_view text) {
  using Block = unsigned char __attribute__((vector_size(16)));
  constexpr std::size_t size_max = 255 * sizeof(Block);  // each byte of the sums must not overflow
  if (text.size() > size_max) return text.size();
  Block sums{};
  const auto add = [&sums](Block bytes) { sums -= Block((bytes < 0x20) | (bytes == 0x7f)); };
  Block bytes;
  for (; text.size() >= sizeof bytes; text.remove_prefix(sizeof bytes)) {
    std::memcpy(&bytes, text.data(), sizeof bytes);
    add(bytes);
  }
  std::memset(&bytes, ' ', sizeof bytes);
  if (!text.empty()) std::memcpy(&bytes, text.data(), text.size());
  add(bytes);
  std::size_t count = 0;
  for (std::size_t i = 0; i < sizeof sums; ++i) count += sums[i];
  return count;
}

/// Writes into memory that is known to be large enough.
class HeadWriter {
 public:
  explicit HeadWriter(char* at) : at_(at) {}

  char* at() const { return at_; }

  HeadWriter& text(std::string_view text) {
    at_ = std::copy(text.begin(), text.end(), at_);
    return *this;
  }

  HeadWriter& number(std::uint64_t number) {
    constexpr std::size_t digits_max = 20;
    at_ = std::to_chars(at_, at_ + digits_max, number).ptr;
    return *this;
  }

  /// A line break inside a field would let a client write fields of its own, so control characters
  /// become spaces.
  void fields(const HttpFields& fields) {
    char* line = at_;
    text(fields.text());
    if (count_controls(fields.text()) == 2 * fields.size()) return;  // only the line endings
    for (const auto& [name, value] : fields) {
      char* const end = line + name.size() + 2 + value.size();
      std::replace_if(
          line, end,
          [](const char& c) {
            return has_control({&c, 1});
          },
          ' ');
      line = end + 2;
    }
  }

 private:
  char* at_;
};

bool may_have_body(unsigned status) { return status != 204 && status != 304 && status >= 200; }

}  // namespace

void ResponseBatch::add_head(const HttpResponse& response, const ResponseContext& context) {
  // For the status line without its reason, and Date, Connection, Keep-Alive and Content-Length.
  constexpr std::size_t framing_max = 160;
  const std::string_view why = reason(response.status);
  const std::size_t size = framing_max + why.size() + response.fields.text().size() +
                           response.fixed_fields.size() + context.date.size();
  const bool dated = response.fields.find("Date").data() != nullptr;
  const std::size_t begin = text_.size();
  text_.resize(begin + size);
  HeadWriter head(text_.data() + begin);
  head.text("HTTP/1.1 ").number(response.status).text(" ").text(why).text("\r\n");
  head.fields(response.fields);
  head.text(response.fixed_fields);
  if (!dated) head.text("Date: ").text(context.date).text("\r\n");
  if (context.close)
    head.text("Connection: close\r\n");
  else
    head.text("Connection: keep-alive\r\nKeep-Alive: timeout=")
        .number(context.keep_alive_seconds)
        .text("\r\n");
  if (response.stream) {
    if (!context.version_1_0) head.text("Transfer-Encoding: chunked\r\n");
  } else if (may_have_body(response.status)) {
    const bool announced_only = context.head_request && response.body.empty();
    head.text("Content-Length: ")
        .number(announced_only ? response.head_content_length : response.body.size())
        .text("\r\n");
  }
  const auto end = static_cast<std::size_t>(head.text("\r\n").at() - text_.data());
  check(end <= text_.size());
  text_.resize(end);
}

void ResponseBatch::add(const HttpResponse& response, const ResponseContext& context) {
  const std::size_t before = text_.size();
  add_head(response, context);
  size_ += text_.size() - before;
  const bool bodiless = context.head_request || response.stream || !may_have_body(response.status);
  finish_part(bodiless ? SharedBytes() : response.body);
  ++count_;
}

void ResponseBatch::add_piece(SharedBytes piece, bool version_1_0) {
  if (version_1_0) return finish_part(std::move(piece));
  const std::size_t before = text_.size();
  char digits[16];
  const auto [end, error] = std::to_chars(digits, digits + sizeof digits, piece.size(), 16);
  check(error == std::errc());
  text_.append(digits, end).append("\r\n");
  size_ += text_.size() - before;
  finish_part(std::move(piece));
  text_.append("\r\n");
  size_ += 2;
  finish_part(SharedBytes());
}

void ResponseBatch::add_continue() {
  constexpr std::string_view line = "HTTP/1.1 100 Continue\r\n\r\n";
  text_.append(line);
  size_ += line.size();
  finish_part(SharedBytes());
}

void ResponseBatch::finish_part(SharedBytes body) {
  size_ += body.size();
  parts_.push_back({.text_end = text_.size(), .body = std::move(body)});
}

void ResponseBatch::append_buffer(std::string_view bytes, std::size_t& skip) {
  const std::size_t skipped = std::min(skip, bytes.size());
  skip -= skipped;
  bytes.remove_prefix(skipped);
  if (!bytes.empty() && buffers_.size() < buffers_max)
    buffers_.emplace_back(bytes.data(), bytes.size());
}

const std::vector<boost::asio::const_buffer>& ResponseBatch::buffers() {
  buffers_.clear();
  std::size_t skip = written_;
  std::size_t text_begin = 0;
  for (const Part& part : parts_) {
    append_buffer(std::string_view(text_).substr(text_begin, part.text_end - text_begin), skip);
    append_buffer(part.body.view(), skip);
    text_begin = part.text_end;
  }
  return buffers_;
}

void ResponseBatch::written(std::size_t count) {
  check(count <= size_);
  written_ += count;
  size_ -= count;
  if (size_ > 0) return;
  text_.clear();
  parts_.clear();
  written_ = 0;
  count_ = 0;
}

}  // namespace ouro::net
