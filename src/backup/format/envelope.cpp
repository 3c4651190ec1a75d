#include "backup/format/envelope.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "runtime/backup_formats.hpp"

#include <zstd.h>

#include <span>

namespace ouro::backup {
namespace {

constexpr std::string_view object_magic = "OUROBACK";
constexpr int compression_level = 1;

Error damaged_object(std::string what) { return {ErrorCode::corruption, std::move(what)}; }

Aead cipher_of(const MasterKey& key, std::string_view salt) {
  return Aead(derive_key(key.secret, "ouro backup object " + std::string(salt)));
}

Result<std::string> decompress(std::string_view frame, std::size_t size_max) {
  const unsigned long long size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > size_max) return damaged_object("its content has no valid size");
  std::string content(size, '\0');
  if (ZSTD_decompress(content.data(), content.size(), frame.data(), frame.size()) != size)
    return damaged_object("its content does not decompress");
  return content;
}

}  // namespace

std::string seal_object(const ObjectParts& parts, const MasterKey* key, Random& random) {
  std::string object(object_magic);
  put_fixed(object, parts.version);
  put_fixed(object, parts.kind);
  put_fixed(object, key != nullptr ? key->id : no_master_key);
  const SecretKey salt = key != nullptr ? SecretKey::generate(random) : SecretKey();
  if (key != nullptr) object += salt.view();
  put_sized(object, parts.open);
  const std::size_t head = object.size();
  const std::size_t bound = ZSTD_compressBound(parts.content.size());
  object.resize(head + bound + Aead::tag_size + sizeof(std::uint64_t));
  const std::size_t size = ZSTD_compress(object.data() + head, bound, parts.content.data(),
                                         parts.content.size(), compression_level);
  check(ZSTD_isError(size) == 0);
  object.resize(head + size + (key != nullptr ? Aead::tag_size : 0));
  if (key != nullptr)
    cipher_of(*key, salt.view())
        .seal(0, std::string_view(object).substr(0, head), std::span(object).subspan(head));
  put_fixed(object, hash64(object));
  return object;
}

Result<Envelope> check_object(std::string_view object, ObjectKind kind) {
  if (object.size() < object_magic.size() + sizeof(std::uint64_t) ||
      !object.starts_with(object_magic))
    return damaged_object("it does not begin like an object of a backup");
  const std::string_view body = object.substr(0, object.size() - sizeof(std::uint64_t));
  if (hash64(body) != load_fixed<std::uint64_t>(object.data() + body.size()))
    return damaged_object("its checksum is wrong");
  Reader reader(body.substr(object_magic.size()));
  const auto version = reader.fixed<std::uint8_t>();
  if (version != 1 && (version < 2 || version > backup_format_max || kind != ObjectKind::manifest))
    return Error{ErrorCode::unsupported,
                 "it has format version " + std::to_string(version) + "; use a newer ouro"};
  const bool right_kind = reader.fixed<ObjectKind>() == kind;
  Envelope envelope;
  envelope.version = version;
  envelope.key = reader.fixed<MasterKeyId>();
  if (envelope.key != no_master_key) envelope.salt = reader.bytes(SecretKey::size);
  envelope.open = reader.sized();
  if (!reader.ok() || !right_kind) return damaged_object("its header is malformed");
  envelope.payload = reader.rest();
  envelope.head = body.substr(0, body.size() - envelope.payload.size());
  return envelope;
}

Result<std::string> open_object(const Envelope& envelope, const MasterKey* key,
                                std::size_t size_max) {
  if (envelope.key != (key != nullptr ? key->id : no_master_key))
    return damaged_object("it has another encryption key than its backup");
  if (key == nullptr) return decompress(envelope.payload, size_max);
  std::string frame(envelope.payload);
  if (frame.size() < Aead::tag_size ||
      !cipher_of(*key, envelope.salt).open(0, envelope.head, frame))
    return damaged_object("it fails authentication");
  frame.resize(frame.size() - Aead::tag_size);
  return decompress(frame, size_max);
}

Sha256Digest chunk_id(std::string_view content, const MasterKey* key) {
  if (key == nullptr) return sha256(content);
  return hmac_sha256(derive_key(key->secret, "ouro backup chunk id").view(), content);
}

}  // namespace ouro::backup
