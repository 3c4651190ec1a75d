#include "engine/encryption/encryption_header.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "engine/table/table_format.hpp"
#include "engine/wal/wal_format.hpp"

#include <algorithm>
#include <array>

namespace ouro::engine {
namespace {

static_assert(log_format_version != encrypted_format_version &&
                  !is_table_version(encrypted_format_version),
              "this version number is taken by encrypted files");

constexpr std::string_view key_block_magic = "OUROKEY\n";
constexpr std::size_t preamble_size = log_header_size;
constexpr std::size_t key_block_size = 80;
constexpr std::size_t preamble_version_at = 8;
constexpr std::size_t preamble_number_at = 16;
static_assert(preamble_size + 2 * key_block_size == encryption_header_size);

std::uint64_t log_preamble_checksum(std::string_view preamble) {
  LogHeader log;
  log.number = load_fixed<std::uint64_t>(preamble.data() + preamble_number_at);
  return hash64(preamble.substr(0, preamble_size - 8), file_seed(log));
}

std::string encode_preamble(const FileName& name) {
  if (is_immutable(name.kind)) {
    std::string preamble = encode(TableHeader{encrypted_format_version, name.number, 0});
    preamble.resize(preamble_size);
    return preamble;
  }
  LogHeader log;
  log.kind = name.kind == FileKind::log ? LogKind::wal : LogKind::manifest;
  log.number = name.number;
  std::string preamble = encode_log_header(log);
  store_fixed(preamble.data() + preamble_version_at, encrypted_format_version);
  store_fixed(preamble.data() + preamble_size - 8, log_preamble_checksum(preamble));
  return preamble;
}

/// Nothing unless the file begins with a valid header of a table file or a log.
std::optional<std::uint32_t> preamble_version(std::string_view bytes) {
  if (const auto table = decode_table_header(bytes.substr(0, table_header_size)))
    return table->version;
  if (bytes.size() < preamble_size ||
      load_fixed<std::uint64_t>(bytes.data() + preamble_size - 8) != log_preamble_checksum(bytes))
    return std::nullopt;
  return load_fixed<std::uint32_t>(bytes.data() + preamble_version_at);
}

bool is_valid_key_block(std::string_view block) {
  return block.size() == key_block_size && block.starts_with(key_block_magic) &&
         load_fixed<std::uint64_t>(block.data() + key_block_size - 8) ==
             hash64(block.substr(0, key_block_size - 8));
}

}  // namespace

std::optional<FileName> encryptable_file(std::string_view path) {
  std::string_view name = path.substr(path.rfind('/') + 1);
  if (const std::size_t dot = name.find_last_not_of("0123456789");
      dot != std::string_view::npos && name[dot] == '.')
    name = name.substr(0, dot);
  const std::optional<FileName> file = parse_file_name(name);
  const bool holds_data = file && (is_immutable(file->kind) || file->kind == FileKind::log ||
                                   file->kind == FileKind::manifest);
  return holds_data ? file : std::nullopt;
}

std::string encode_encryption_header(const FileName& name, const KeyBlock& keys) {
  const std::string preamble = encode_preamble(name);
  std::string block(key_block_magic);
  put_fixed(block, key_block_version);
  put_fixed(block, keys.chunk_bytes);
  put_fixed(block, keys.master_key);
  block += keys.wrapped_key;
  put_fixed(block, hash64(preamble));
  put_fixed(block, hash64(block));
  check(block.size() == key_block_size);
  return preamble + block + block;
}

Result<EncryptionHeader> decode_encryption_header(std::string_view bytes) {
  // A valid plain header decides: what follows it is user data, which may imitate a key block.
  const std::optional<std::uint32_t> version = preamble_version(bytes);
  if (version && *version != encrypted_format_version) return EncryptionHeader{};
  const auto copy = [bytes](std::size_t number) {
    return bytes.substr(std::min(preamble_size + number * key_block_size, bytes.size()),
                        key_block_size);
  };
  const std::string_view block = is_valid_key_block(copy(0)) ? copy(0) : copy(1);
  if (!is_valid_key_block(block))
    return EncryptionHeader{version ? HeaderState::keyless : HeaderState::plain};

  Reader reader(block.substr(key_block_magic.size()));
  const auto block_version = reader.fixed<std::uint32_t>();
  EncryptionHeader header;
  header.keys.chunk_bytes = reader.fixed<std::uint32_t>();
  header.keys.master_key = reader.fixed<MasterKeyId>();
  header.keys.wrapped_key = reader.bytes(wrapped_key_size);
  if (block_version != key_block_version || header.keys.chunk_bytes > chunk_bytes_max ||
      header.keys.master_key == no_master_key)
    return Error{ErrorCode::unsupported, "unknown encryption format (version " +
                                             std::to_string(block_version) +
                                             "); use the build that wrote it or a newer one"};
  const bool intact =
      reader.fixed<std::uint64_t>() == hash64(bytes.substr(0, preamble_size)) && copy(0) == copy(1);
  header.state = intact ? HeaderState::intact : HeaderState::degraded;
  return header;
}

Result<EncryptionHeader> read_encryption_header(const RandomFile& file, const std::string& path,
                                                ReadMode mode) {
  std::array<char, encryption_header_size> bytes{};
  const auto present = std::span(bytes).first(std::min<std::uint64_t>(bytes.size(), file.size()));
  if (present.empty()) return EncryptionHeader{};
  if (Status read = file.read(0, present, mode); !read) return read.error();
  auto header = decode_encryption_header({present.data(), present.size()});
  if (!header) return Error{header.error().code, path + ": " + header.error().message};
  return header;
}

}  // namespace ouro::engine
