#include "engine/wal/wal_format.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"

namespace ouro::engine {
namespace {

constexpr std::string_view wal_magic = "OUROWAL1";
constexpr std::string_view manifest_magic = "OUROMAN1";

std::string_view magic_of(LogKind kind) {
  return kind == LogKind::wal ? wal_magic : manifest_magic;
}

constexpr std::uint32_t flag_previous_unsynced = 1;
constexpr std::uint64_t golden_ratio = 0x9e3779b97f4a7c15;

// The header carries the identity itself, so its own checksum is seeded with the number alone.
std::uint64_t header_seed(std::uint64_t number) { return number * golden_ratio; }

}  // namespace

std::string encode_log_header(const LogHeader& header) {
  std::string out(magic_of(header.kind));
  put_fixed(out, log_format_version);
  put_fixed(out, header.previous_synced ? std::uint32_t{0} : flag_previous_unsynced);
  put_fixed(out, header.number);
  out.append(header.identity.data(), header.identity.size());
  put_fixed(out, header.previous);
  put_fixed(out, header.previous_end);
  put_fixed(out, header.first_sequence);
  put_fixed(out, std::uint64_t{0});
  put_fixed(out, hash64(out, header_seed(header.number)));
  check(out.size() == log_header_size);
  return out;
}

Result<LogHeader> decode_log_header(std::string_view bytes, LogKind kind, std::uint64_t number) {
  const auto damaged = [](std::string_view what) {
    return Error{ErrorCode::corruption, "log header: " + std::string(what)};
  };
  if (bytes.size() < log_header_size) return damaged("the file ends inside it");
  bytes = bytes.substr(0, log_header_size);
  Reader reader(bytes);
  if (reader.bytes(8) != magic_of(kind)) return damaged("unknown magic");
  // Size, magic, checksum and version keep their places in every format to come, so that damage can
  // be told from a newer format.
  const auto checksum = load_fixed<std::uint64_t>(bytes.data() + log_header_size - 8);
  if (checksum != hash64(bytes.substr(0, log_header_size - 8), header_seed(number)))
    return damaged("checksum mismatch");
  const auto version = reader.fixed<std::uint32_t>();
  if (version != log_format_version)
    return Error{ErrorCode::unsupported, "log header: format version " + std::to_string(version) +
                                             "; this build reads " +
                                             std::to_string(log_format_version) +
                                             ", use the build that wrote it or a newer one"};
  LogHeader header;
  header.kind = kind;
  const auto flags = reader.fixed<std::uint32_t>();
  if ((flags & ~flag_previous_unsynced) != 0)
    return Error{ErrorCode::unsupported,
                 "log header: unknown flags; use the build that wrote it or a newer one"};
  header.previous_synced = (flags & flag_previous_unsynced) == 0;
  header.number = reader.fixed<std::uint64_t>();
  const std::string_view identity = reader.bytes(header.identity.size());
  identity.copy(header.identity.data(), header.identity.size());
  header.previous = reader.fixed<std::uint64_t>();
  header.previous_end = reader.fixed<std::uint64_t>();
  header.first_sequence = reader.fixed<std::uint64_t>();
  if (header.number != number) return damaged("it belongs to another file");
  return header;
}

std::uint64_t file_seed(const LogHeader& log) {
  return load_fixed<std::uint64_t>(log.identity.data()) ^ (log.number * golden_ratio);
}

}  // namespace ouro::engine
