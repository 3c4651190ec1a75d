#include "base/keyring.hpp"

#include "base/base64.hpp"
#include "base/coding.hpp"
#include "base/text.hpp"

#include <algorithm>
#include <optional>

namespace ouro {
namespace {

constexpr std::string_view plain_entry = "plain";

std::string_view without_blanks(std::string_view line) {
  constexpr std::string_view blanks = " \t\r";
  const std::size_t first = line.find_first_not_of(blanks);
  if (first == std::string_view::npos) return {};
  return line.substr(first, line.find_last_not_of(blanks) - first + 1);
}

std::optional<SecretKey> parse_key_line(std::string_view line) {
  std::string bytes;
  if (line.size() == 2 * SecretKey::size)
    bytes = from_hex(line).value_or("");
  else if (Result<std::string> decoded = decode_base64(line, Base64::standard))
    bytes = *std::move(decoded);
  std::optional<SecretKey> key;
  if (bytes.size() == SecretKey::size) key.emplace(bytes);
  erase_secret(bytes);
  return key;
}

// 32 characters of text are a password or a 128-bit key, and must not pass for a 256-bit key.
bool is_binary_key(std::string_view text) {
  const auto is_text = [](char c) { return (c >= ' ' && c <= '~') || c == '\n' || c == '\r'; };
  return text.size() == SecretKey::size && !std::ranges::all_of(text, is_text);
}

Error keyring_error(std::size_t line, std::string_view what) {
  return {ErrorCode::invalid_argument, "line " + std::to_string(line) + " " + std::string(what)};
}

}  // namespace

std::string key_id_text(MasterKeyId id) {
  if (id == no_master_key) return std::string(plain_entry);
  std::string bytes;
  put_big64(bytes, id);
  return to_hex(bytes);
}

MasterKey::MasterKey(const SecretKey& key)
    : id(std::max<MasterKeyId>(load_big64(derive_key(key, "ouro key id").view().data()), 1)),
      secret(key) {}

Result<Keyring> Keyring::parse(std::string_view text) {
  if (text.size() > text_size_max)
    return Error{ErrorCode::invalid_argument,
                 "it has more than " + std::to_string(text_size_max) + " bytes"};
  Keyring keyring;
  keyring.encrypts_ = true;
  if (is_binary_key(text)) {
    keyring.keys_.emplace_back(SecretKey(text));
    return keyring;
  }
  bool first = true;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = without_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.empty() || line.starts_with('#')) continue;
    if (line == plain_entry) {
      if (first) keyring.encrypts_ = false;
    } else if (const std::optional<SecretKey> secret = parse_key_line(line)) {
      const MasterKey key(*secret);
      if (keyring.find(key.id) == nullptr) keyring.keys_.push_back(key);
    } else {
      return keyring_error(number,
                           "is not a 256-bit key: expected 64 hexadecimal digits or 44 characters "
                           "of base64");
    }
    if (keyring.keys_.size() > keys_max)
      return keyring_error(number, "exceeds the limit of " + std::to_string(keys_max) + " keys");
    first = false;
  }
  if (first) return Error{ErrorCode::invalid_argument, "it contains no key"};
  return keyring;
}

const MasterKey* Keyring::find(MasterKeyId id) const noexcept {
  const auto found = std::ranges::find(keys_, id, &MasterKey::id);
  return found != keys_.end() ? &*found : nullptr;
}

std::string key_file_entry(const SecretKey& key) {
  return "# Ouro master key " + key_id_text(MasterKey(key).id) + "\n" + to_hex(key.view()) + "\n";
}

std::string generate_key_file(Random& random) {
  return key_file_entry(SecretKey::generate(random));
}

}  // namespace ouro
