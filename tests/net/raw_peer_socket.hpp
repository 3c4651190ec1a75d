// The end of a peer connection that a test reads and writes itself.
#pragma once

#include "net/peer/frame_reader.hpp"
#include "runtime/coroutine.hpp"

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>

#include <optional>
#include <string>
#include <utility>

namespace ouro::net::raw_peer {

// A socket that speaks raw bytes. An empty string means that the other side closed it.
class Wire {
 public:
  explicit Wire(asio::ip::tcp::socket socket) : socket_(std::move(socket)) {}

  Task<void> write(std::string bytes) {
    co_await asio::async_write(socket_, asio::buffer(bytes), as_result);
  }
  Task<std::string> read(std::size_t size) {
    std::string bytes(size, '\0');
    const auto [error, count] = co_await asio::async_read(socket_, asio::buffer(bytes), as_result);
    if (error) bytes.clear();
    co_return bytes;
  }
  /// The next frame that is no ping or pong; nothing once closed.
  Task<std::optional<Frame>> next_frame() {
    while (true) {
      const std::string start = co_await read(frame_header_size);
      if (start.empty()) co_return std::nullopt;
      const Result<FrameHeader> header = decode_frame_header(start);
      Frame frame;
      frame.header = *header;
      frame.message.kind = header->kind;
      if (header->meta_size > 0) frame.message.meta = co_await read(header->meta_size);
      const bool heartbeat = header->type == FrameType::ping || header->type == FrameType::pong;
      if (!heartbeat) co_return frame;
    }
  }
  void close() { socket_.close(); }

 private:
  static constexpr auto as_result = asio::as_tuple(asio::use_awaitable);

  asio::ip::tcp::socket socket_;
};

}  // namespace ouro::net::raw_peer
