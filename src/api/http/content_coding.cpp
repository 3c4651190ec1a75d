#include "api/http/content_coding.hpp"

#include "api/http/content_coding_stream.hpp"
#include "api/http/text.hpp"
#include "base/check.hpp"
#include "runtime/coroutine.hpp"

#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <memory>
#include "api/http/negotiation.hpp"
#include "runtime/post.hpp"

namespace ouro::api {
namespace {

/// How much is made or taken between two looks at the event loop: about a millisecond of work.
constexpr std::size_t step = 256 << 10;
constexpr std::size_t room_min = 4 << 10;
/// Smaller bodies fit few packets anyway; larger ones are better packed by who wrote them.
constexpr std::size_t packed_min = 1 << 10;
constexpr std::size_t packed_max = 4 << 20;
/// Fast rather than small: it is done anew for each answer.
constexpr int level = 1;
/// RFC 9659: a decoder need not take windows above 8 MiB, each of which costs as much memory.
constexpr int zstd_window_log_max = 23;
constexpr int gzip_window_bits = 15 + 16;  // zlib's way to say: with gzip's frame

enum class Progress : std::uint8_t { more, done, bad };

/// One body on its way through a library.
class Stream {
 public:
  virtual ~Stream() = default;
  /// Makes up to `room.size` bytes of `rest`, and says how many by shortening both.
  virtual Progress run(std::string_view& rest, char*& out, std::size_t room) = 0;
};

class Gunzip final : public Stream {
 public:
  Gunzip() { check(inflateInit2(&zlib_, gzip_window_bits) == Z_OK); }
  ~Gunzip() override { inflateEnd(&zlib_); }

  Progress run(std::string_view& rest, char*& out, std::size_t room) override {
    // zlib's interface is older than const.
    zlib_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(rest.data()));
    zlib_.avail_in = static_cast<uInt>(rest.size());
    zlib_.next_out = reinterpret_cast<Bytef*>(out);
    zlib_.avail_out = static_cast<uInt>(room);
    const int result = inflate(&zlib_, Z_NO_FLUSH);
    rest.remove_prefix(rest.size() - zlib_.avail_in);
    out = reinterpret_cast<char*>(zlib_.next_out);
    if (result == Z_STREAM_END) {
      // Several members in a row are one file (RFC 1952 section 2.2).
      if (rest.empty()) return Progress::done;
      return inflateReset(&zlib_) == Z_OK ? Progress::more : Progress::bad;
    }
    return result == Z_OK && !(rest.empty() && zlib_.avail_out > 0) ? Progress::more
                                                                    : Progress::bad;
  }

 private:
  z_stream zlib_{};
};

class Gzip final : public Stream {
 public:
  Gzip() {
    check(deflateInit2(&zlib_, level, Z_DEFLATED, gzip_window_bits, 8, Z_DEFAULT_STRATEGY) == Z_OK);
  }
  ~Gzip() override { deflateEnd(&zlib_); }

  Progress run(std::string_view& rest, char*& out, std::size_t room) override {
    zlib_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(rest.data()));
    zlib_.avail_in = static_cast<uInt>(rest.size());
    zlib_.next_out = reinterpret_cast<Bytef*>(out);
    zlib_.avail_out = static_cast<uInt>(room);
    const int result = deflate(&zlib_, Z_FINISH);
    rest.remove_prefix(rest.size() - zlib_.avail_in);
    out = reinterpret_cast<char*>(zlib_.next_out);
    return result == Z_STREAM_END ? Progress::done : Progress::more;
  }

 private:
  z_stream zlib_{};
};

class Unzstd final : public Stream {
 public:
  Unzstd() { ZSTD_DCtx_setParameter(context_.get(), ZSTD_d_windowLogMax, zstd_window_log_max); }

  Progress run(std::string_view& rest, char*& out, std::size_t room) override {
    ZSTD_inBuffer input{rest.data(), rest.size(), 0};
    ZSTD_outBuffer output{out, room, 0};
    const std::size_t result = ZSTD_decompressStream(context_.get(), &output, &input);
    rest.remove_prefix(input.pos);
    out += output.pos;
    if (ZSTD_isError(result) != 0) return Progress::bad;
    if (result == 0 && rest.empty()) return Progress::done;
    return rest.empty() && output.pos < room ? Progress::bad : Progress::more;
  }

 private:
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context_{ZSTD_createDCtx(), ZSTD_freeDCtx};
};

class Zstd final : public Stream {
 public:
  Zstd() { ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, level); }

  Progress run(std::string_view& rest, char*& out, std::size_t room) override {
    ZSTD_inBuffer input{rest.data(), rest.size(), 0};
    ZSTD_outBuffer output{out, room, 0};
    const std::size_t left = ZSTD_compressStream2(context_.get(), &output, &input, ZSTD_e_end);
    rest.remove_prefix(input.pos);
    out += output.pos;
    if (ZSTD_isError(left) != 0) return Progress::bad;
    return left == 0 ? Progress::done : Progress::more;
  }

 private:
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), ZSTD_freeCCtx};
};

enum class Outcome : std::uint8_t { done, bad, too_large, no_memory };

/// Runs all of `bytes` through `stream` into `out`, which gets at most `size_max` bytes.
Task<Outcome> run_all(std::unique_ptr<Stream> stream, SharedBytes bytes, std::string& out,
                      std::size_t size_max, LoopSemaphore::Permit* hold = nullptr) {
  std::string_view rest = bytes;
  for (;;) {
    const std::size_t made = out.size();
    const std::size_t room =
        std::min(std::clamp(std::max(4 * rest.size(), made), room_min, step), size_max + 1 - made);
    if (hold != nullptr && !hold->try_resize(made + room)) co_return Outcome::no_memory;
    out.resize(made + room);
    char* end = out.data() + made;
    const Progress progress = stream->run(rest, end, room);
    out.resize(static_cast<std::size_t>(end - out.data()));
    if (progress == Progress::bad) co_return Outcome::bad;
    if (out.size() > size_max) co_return Outcome::too_large;
    if (progress == Progress::done) co_return Outcome::done;
    const asio::any_io_executor executor = co_await asio::this_coro::executor;
    co_await yield_to(executor);
  }
}

/// Of the types whose bytes are text; others are mostly packed already.
bool is_text(std::string_view type) {
  type = trimmed(type.substr(0, type.find(';')));
  if (type.starts_with("text/")) return true;
  return std::ranges::any_of(
      std::initializer_list<std::string_view>{"json", "xml", "javascript", "yaml", "csv"},
      [type](std::string_view ending) { return type.ends_with(ending); });
}

/// The tag and the digest of the value are not those of its packed form.
void tell_coding(HttpResponse& response, Coding coding) {
  HttpFields fields;
  for (const auto& [name, value] : response.fields)
    if (name != "Repr-Digest") fields.add(name, name == "ETag" ? "W/" : "", value);
  fields.add("Content-Encoding", coding == Coding::gzip ? "gzip" : "zstd");
  response.fields = std::move(fields);
}

}  // namespace

std::optional<Coding> coding_named(std::string_view content_encoding) {
  const std::string_view name = trimmed(content_encoding);
  if (name.empty() || same_ignoring_case(name, "identity")) return Coding::identity;
  if (same_ignoring_case(name, "gzip") || same_ignoring_case(name, "x-gzip")) return Coding::gzip;
  if (same_ignoring_case(name, "zstd")) return Coding::zstd;
  return std::nullopt;
}

Coding preferred_coding(std::string_view accept_encoding) {
  if (accept_encoding.empty()) return Coding::identity;
  const unsigned gzip = coding_quality(accept_encoding, "gzip");
  const unsigned zstd = coding_quality(accept_encoding, "zstd");
  if (gzip == 0 && zstd == 0) return Coding::identity;
  return zstd >= gzip ? Coding::zstd : Coding::gzip;
}

Task<Checked<SharedBytes>> unpack(Coding coding, SharedBytes packed, std::size_t size_max,
                                  LoopSemaphore::Permit* hold) {
  std::unique_ptr<Stream> stream;
  if (coding == Coding::gzip)
    stream = std::make_unique<Gunzip>();
  else
    stream = std::make_unique<Unzstd>();
  std::string out;
  const Outcome outcome =
      co_await run_all(std::move(stream), std::move(packed), out, size_max, hold);
  if (outcome == Outcome::no_memory) {
    Problem problem(503, "overloaded",
                    "too many compressed request bodies are in progress: try again");
    problem.retryable = true;
    problem.retry_after = 1;
    co_return problem;
  }
  if (outcome == Outcome::bad)
    co_return Problem(400, "bad_encoding", "the body cannot be decoded with its Content-Encoding");
  if (outcome == Outcome::too_large)
    co_return Problem(
        413, "value_too_large",
        "the body exceeds " + std::to_string(size_max) +
            " bytes when decompressed: send it without Content-Encoding, or in parts");
  co_return SharedBytes(std::move(out));
}

bool packing_pays(const HttpResponse& response) {
  const bool size_fits = response.body.size() >= packed_min && response.body.size() <= packed_max;
  // Problems stay plain, because report_failure_as_event() reads them.
  return (size_fits || response.stream) && response.status < 400 && response.status != 206 &&
         is_text(response.fields.find("Content-Type")) &&
         response.fields.find("Content-Encoding").data() == nullptr;
}

Continuation pack(Continuation rest, HttpResponse& response, Coding coding, Unsent unsent) {
  if (rest.valid()) co_await std::move(rest);
  if (!packing_pays(response)) co_return;
  if (response.stream) {
    response.stream = packed_stream(std::move(response.stream), coding, std::move(unsent));
    tell_coding(response, coding);
    co_return;
  }
  std::unique_ptr<Stream> stream;
  if (coding == Coding::gzip)
    stream = std::make_unique<Gzip>();
  else
    stream = std::make_unique<Zstd>();
  std::string out;
  const std::size_t size_max = response.body.size() * 7 / 8;  // less is not worth the unpacking
  const Outcome outcome = co_await run_all(std::move(stream), response.body, out, size_max);
  if (outcome != Outcome::done) co_return;
  response.uncompressed_size = response.body.size();
  response.body = unsent.count(SharedBytes(std::move(out)));
  tell_coding(response, coding);
}

}  // namespace ouro::api
