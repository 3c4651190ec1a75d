#include "bench/serve/sessions.hpp"

#include "base/coding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::bench {
namespace {

using client::Action;
using client::load_key;
using client::Operation;

// RFC 9113, section 6.
enum FrameType : unsigned char {
  data = 0,
  headers = 1,
  reset = 3,
  settings = 4,
  ping = 6,
  go_away = 7,
  window_update = 8
};
constexpr unsigned char end_stream = 0x1, acknowledged = 0x1, end_headers = 0x4;
constexpr std::size_t frame_head = 9, frame_max = 16384;
constexpr std::uint32_t window_max = 0x7fffffff, window_step = 1U << 24;
constexpr std::uint32_t initial_window_setting = 4;

void put_big_endian(std::string& out, std::uint32_t value, int bytes) {
  for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8)
    out += static_cast<char>((value >> shift) & 0xff);
}

std::uint32_t big_endian(std::string_view bytes) {
  std::uint32_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<unsigned char>(byte);
  return value;
}

void put_frame(std::string& out, FrameType type, unsigned char flags, std::uint32_t stream,
               std::string_view payload) {
  put_big_endian(out, static_cast<std::uint32_t>(payload.size()), 3);
  out += static_cast<char>(type);
  out += static_cast<char>(flags);
  put_big_endian(out, stream, 4);
  out += payload;
}

/// A header field as a literal that no table remembers (RFC 7541, 6.2.2).
void put_field(std::string& out, std::string_view name, std::string_view value) {
  out += '\0';
  out += static_cast<char>(name.size());
  out += name;
  out += static_cast<char>(value.size());
  out += value;
}

/// A protobuf field of bytes.
void put_bytes(std::string& out, unsigned field, std::string_view bytes) {
  out += static_cast<char>(field << 3 | 2);
  std::size_t size = bytes.size();
  for (; size >= 0x80; size >>= 7) out += static_cast<char>(size | 0x80);
  out += static_cast<char>(size);
  out += bytes;
}

void put_number(std::string& out, unsigned field, std::uint64_t number) {
  out += static_cast<char>(field << 3);
  put_varint(out, number);
}

struct ProtoField {
  std::uint64_t number = 0;
  std::string_view bytes;
};

/// Zero and empty if it is absent. etcd's responses have only varints and bytes.
ProtoField field_of(std::string_view message, unsigned wanted) {
  for (Reader reader(message); reader.ok() && !reader.finished();) {
    const std::uint64_t tag = reader.varint();
    ProtoField field;
    if ((tag & 7) == 0)
      field.number = reader.varint();
    else
      field.bytes = reader.sized();
    if (tag >> 3 == wanted) return field;
  }
  return {};
}

std::string put_request(std::uint64_t key, std::string_view value) {
  std::string request;
  put_bytes(request, 1, load_key(key));
  put_bytes(request, 2, value);
  return request;
}

}  // namespace

struct EtcdSession::Frame {
  FrameType type;
  unsigned char flags;
  std::uint32_t stream;
  std::string_view payload;
};

void EtcdSession::open(std::string& out) {
  out += "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
  std::string setting, more;
  put_big_endian(setting, initial_window_setting, 2);
  put_big_endian(setting, window_max, 4);
  put_frame(out, settings, 0, 0, setting);
  put_big_endian(more, window_max - 65535, 4);
  put_frame(out, window_update, 0, 0, more);
}

void EtcdSession::ask(const Operation& operation, std::string& out) {
  if (form_.pattern == Pattern::compare_and_set) return compare_and_set(out);
  if (form_.pattern == Pattern::lock) return acquire(out);
  std::string request;
  if (operation.action == Action::read || operation.action == Action::scan) {
    put_bytes(request, 1, load_key(operation.key));
    if (operation.action == Action::scan) {
      put_bytes(request, 2, "v");  // the first that does not begin with "user"
      request += static_cast<char>(3 << 3);
      request += static_cast<char>(operation.length);  // at most 100: one byte
    }
    return call("/etcdserverpb.KV/Range", std::move(request), out);
  }
  if (form_.batch == 1)
    return call("/etcdserverpb.KV/Put", put_request(operation.key, next_value(form_.size)), out);
  for (unsigned i = 0; i < form_.batch; ++i) {
    std::string step;
    put_bytes(step, 2, put_request(operation.key + i, next_value(form_.size)));
    put_bytes(request, 2, step);
  }
  call("/etcdserverpb.KV/Txn", std::move(request), out);
}

void EtcdSession::compare_and_set(std::string& out) {
  std::string request, step;
  if (revision_ != 0) {
    constexpr unsigned by_mod_revision = 2;
    std::string compare;
    put_number(compare, 2, by_mod_revision);
    put_bytes(compare, 3, load_key(own_key_));
    put_number(compare, 6, revision_);
    put_bytes(request, 1, compare);
  }
  put_bytes(step, 2, put_request(own_key_, next_value()));
  put_bytes(request, 2, step);
  call("/etcdserverpb.KV/Txn", std::move(request), out);
}

void EtcdSession::acquire(std::string& out) {
  std::string request;
  step_ = lease_ == 0 ? LockStep::lease : LockStep::acquire;
  if (step_ == LockStep::lease) {
    put_number(request, 1, lease_seconds);
    return call("/etcdserverpb.Lease/LeaseGrant", std::move(request), out);
  }
  put_bytes(request, 1, "lock");
  put_number(request, 2, lease_);
  call("/v3lockpb.Lock/Lock", std::move(request), out);
}

/// After a successful call: judges its response, or makes the operation's next call.
void EtcdSession::conclude(std::string& out, Taken& taken) {
  constexpr std::size_t grpc_prefix = 5;
  const std::string response = response_.substr(std::min(grpc_prefix, response_.size()));
  const ProtoField result = field_of(response, 2);  // succeeded, the lease, or the lock's key
  if (form_.pattern == Pattern::compare_and_set) {
    taken.ok = result.number == 1;
    revision_ = taken.ok ? field_of(field_of(response, 1).bytes, 3).number : 0;
  }
  if (form_.pattern != Pattern::lock || step_ == LockStep::release) return;
  taken.answered = false;
  if (step_ == LockStep::lease) {
    lease_ = result.number;
    return acquire(out);
  }
  step_ = LockStep::release;
  std::string request;
  put_bytes(request, 1, result.bytes);
  call("/v3lockpb.Lock/Unlock", std::move(request), out);
}

void EtcdSession::call(std::string_view method, std::string message, std::string& out) {
  stream_ += 2;
  answered_ = false;
  response_.clear();
  stream_window_ = first_stream_window_;
  std::string block;
  put_field(block, ":method", "POST");
  put_field(block, ":scheme", "http");
  put_field(block, ":path", method);
  put_field(block, ":authority", "localhost");
  put_field(block, "content-type", "application/grpc");
  put_field(block, "te", "trailers");
  if (!form_.token.empty()) put_field(block, "token", form_.token);
  put_frame(out, headers, end_headers, stream_, block);
  body_.assign(1, '\0');
  put_big_endian(body_, static_cast<std::uint32_t>(message.size()), 4);
  body_ += message;
  send_body(out);
}

void EtcdSession::send_body(std::string& out) {
  while (!body_.empty()) {
    const auto allowed =
        static_cast<std::size_t>(std::max<std::int64_t>(0, std::min(window_, stream_window_)));
    const std::size_t size = std::min({body_.size(), frame_max, allowed});
    if (size == 0) return;
    put_frame(out, data, size == body_.size() ? end_stream : 0, stream_,
              std::string_view(body_).substr(0, size));
    body_.erase(0, size);
    window_ -= static_cast<std::int64_t>(size);
    stream_window_ -= static_cast<std::int64_t>(size);
  }
}

client::Session::Taken EtcdSession::take(std::string_view in, std::string& out) {
  Taken taken;
  while (!taken.answered && !taken.broken && in.size() - taken.bytes >= frame_head) {
    const std::string_view rest = in.substr(taken.bytes);
    const std::size_t size = big_endian(rest.substr(0, 3));
    if (rest.size() < frame_head + size) break;
    take_frame({static_cast<FrameType>(rest[3]), static_cast<unsigned char>(rest[4]),
                big_endian(rest.substr(5, 4)), rest.substr(frame_head, size)},
               out, taken);
    taken.bytes += frame_head + size;
  }
  return taken;
}

void EtcdSession::take_frame(const Frame& frame, std::string& out, Taken& taken) {
  const bool own = frame.stream == stream_;
  switch (frame.type) {
    case data:
      answered_ = answered_ || (own && !frame.payload.empty());
      if (own && form_.pattern != Pattern::plain) response_ += frame.payload;
      received_ += static_cast<std::uint32_t>(frame.payload.size());
      if (received_ >= window_step) {
        std::string more;
        put_big_endian(more, std::exchange(received_, 0), 4);
        put_frame(out, window_update, 0, 0, more);
      }
      break;
    case settings:
      if ((frame.flags & acknowledged) != 0) return;
      for (std::size_t at = 0; at + 6 <= frame.payload.size(); at += 6)
        if (big_endian(frame.payload.substr(at, 2)) == initial_window_setting)
          first_stream_window_ = big_endian(frame.payload.substr(at + 2, 4));
      put_frame(out, settings, acknowledged, 0, {});
      return;
    case ping:
      if ((frame.flags & acknowledged) == 0) put_frame(out, ping, acknowledged, 0, frame.payload);
      return;
    case window_update:
      (frame.stream == 0 ? window_ : stream_window_) += big_endian(frame.payload);
      return send_body(out);
    case go_away:
      taken.broken = true;
      return;
    case headers:
    case reset:
      break;
  }
  if (own && (frame.type == reset || (frame.flags & end_stream) != 0)) {
    taken.answered = true;
    taken.ok = answered_;
    if (taken.ok && form_.pattern != Pattern::plain) conclude(out, taken);
  }
}

}  // namespace ouro::bench
