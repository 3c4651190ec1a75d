#include "api/http/content_coding_stream.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/post.hpp"

#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace {

constexpr int stream_level = 1;
/// How much is packed between two looks at the event loop: about a millisecond of work.
constexpr std::size_t stream_step = 128 << 10;

// Streams are long and may be many: small windows, some 64 and 200 KiB each.
constexpr int stream_window_bits = 13 + 16;  // zlib's way to say: with gzip's frame
constexpr int gzip_memory_level = 6;
constexpr int stream_window_log = 16;

class Packer {
 public:
  virtual ~Packer() = default;
  /// Appends `bytes` to `out`, so that all of them can be read from it. `last`: and the end.
  virtual void pack(std::string_view bytes, bool last, std::string& out) = 0;
};

class GzipPacker final : public Packer {
 public:
  GzipPacker() {
    check(deflateInit2(&zlib_, stream_level, Z_DEFLATED, stream_window_bits, gzip_memory_level,
                       Z_DEFAULT_STRATEGY) == Z_OK);
  }
  ~GzipPacker() override { deflateEnd(&zlib_); }

  void pack(std::string_view bytes, bool last, std::string& out) override {
    // zlib's interface is older than const.
    zlib_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));
    zlib_.avail_in = static_cast<uInt>(bytes.size());
    do {
      const std::size_t made = out.size();
      out.resize(made + bytes.size() / 2 + room_min);
      zlib_.next_out = reinterpret_cast<Bytef*>(out.data() + made);
      zlib_.avail_out = static_cast<uInt>(out.size() - made);
      deflate(&zlib_, last ? Z_FINISH : Z_SYNC_FLUSH);
      out.resize(out.size() - zlib_.avail_out);
    } while (zlib_.avail_out == 0);
  }

 private:
  static constexpr std::size_t room_min = 128;
  z_stream zlib_{};
};

class ZstdPacker final : public Packer {
 public:
  ZstdPacker() {
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, stream_level);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_windowLog, stream_window_log);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_hashLog, stream_window_log - 2);
  }

  void pack(std::string_view bytes, bool last, std::string& out) override {
    ZSTD_inBuffer input{bytes.data(), bytes.size(), 0};
    std::size_t left = 0;
    do {
      const std::size_t made = out.size();
      out.resize(made + ZSTD_compressBound(bytes.size() - input.pos));
      ZSTD_outBuffer output{out.data() + made, out.size() - made, 0};
      left =
          ZSTD_compressStream2(context_.get(), &output, &input, last ? ZSTD_e_end : ZSTD_e_flush);
      check(ZSTD_isError(left) == 0);
      out.resize(made + output.pos);
    } while (left > 0);
  }

 private:
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context_{ZSTD_createCCtx(), ZSTD_freeCCtx};
};

class PackedSource final : public HttpBodySource {
 public:
  PackedSource(std::shared_ptr<HttpBodySource> source, std::unique_ptr<Packer> packer,
               Unsent unsent)
      : source_(std::move(source)), packer_(std::move(packer)), unsent_(std::move(unsent)) {}

  Task<Result<SharedBytes>> next() override {
    if (ended_) co_return SharedBytes();
    Result<SharedBytes> piece = co_await source_->next();
    if (!piece) co_return piece;
    ended_ = piece->empty();
    std::string out;
    std::string_view rest = *piece;
    for (;;) {
      packer_->pack(rest.substr(0, stream_step), ended_, out);
      rest.remove_prefix(std::min(stream_step, rest.size()));
      if (rest.empty()) break;
      const asio::any_io_executor executor = co_await asio::this_coro::executor;
      co_await yield_to(executor);
    }
    SharedBytes packed(std::move(out));
    co_return unsent_.count(std::move(packed));
  }

  void stop(HttpStop reason) override { source_->stop(reason); }

 private:
  std::shared_ptr<HttpBodySource> source_;
  std::unique_ptr<Packer> packer_;
  Unsent unsent_;
  bool ended_ = false;  // and the end was told
};

}  // namespace

std::shared_ptr<HttpBodySource> packed_stream(std::shared_ptr<HttpBodySource> source, Coding coding,
                                              Unsent unsent) {
  std::unique_ptr<Packer> packer;
  if (coding == Coding::gzip)
    packer = std::make_unique<GzipPacker>();
  else
    packer = std::make_unique<ZstdPacker>();
  return std::make_shared<PackedSource>(std::move(source), std::move(packer), std::move(unsent));
}

}  // namespace ouro::api
