#include "base/aead.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>

#include <algorithm>
#include <atomic>
#include <memory>

namespace ouro {
namespace {

using CipherContext = std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)>;

enum class CipherDirection : std::uint8_t { decrypt = 0, encrypt = 1 };

const unsigned char* unsigned_bytes(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

unsigned char* writable_bytes(char* bytes) { return reinterpret_cast<unsigned char*>(bytes); }

CipherContext new_cipher_context(const EVP_CIPHER* cipher, CipherDirection direction) {
  CipherContext context(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  check(context != nullptr);
  check(EVP_CipherInit_ex2(context.get(), cipher, nullptr, nullptr, static_cast<int>(direction),
                           nullptr) == 1);
  return context;
}

/// One thread's GCM state for one direction. Setting up a context costs more than encrypting a
/// small log record, so it is reused, and keyed again only when the key changes.
class GcmContext {
 public:
  explicit GcmContext(CipherDirection direction)
      : context_(new_cipher_context(EVP_aes_256_gcm(), direction)) {}

  void begin(const SecretKey& key, std::uint64_t serial, std::uint64_t nonce) {
    std::array<char, 12> iv{};
    store_fixed(iv.data(), nonce);
    const unsigned char* const new_key = serial == serial_ ? nullptr : unsigned_bytes(key.view());
    check(EVP_CipherInit_ex2(get(), nullptr, new_key, writable_bytes(iv.data()), -1, nullptr) == 1);
    serial_ = serial;
  }

  /// Transforms `input` into `output`, or authenticates it if `output` is null.
  void update(std::string_view input, char* output) {
    constexpr std::size_t piece_max = std::size_t{1} << 30;  // OpenSSL takes an int
    for (std::size_t at = 0; at < input.size(); at += piece_max) {
      const std::string_view piece = input.substr(at, piece_max);
      int written = 0;
      check(EVP_CipherUpdate(get(), output != nullptr ? writable_bytes(output + at) : nullptr,
                             &written, unsigned_bytes(piece), static_cast<int>(piece.size())) == 1);
    }
  }

  bool finish() {
    std::array<unsigned char, EVP_MAX_BLOCK_LENGTH> unused{};
    int written = 0;
    return EVP_CipherFinal_ex(get(), unused.data(), &written) == 1;
  }

  EVP_CIPHER_CTX* get() const noexcept { return context_.get(); }

 private:
  CipherContext context_;
  std::uint64_t serial_ = 0;
};

/// Returns the number of bytes written to `output`, or 0 if the integrity check fails.
std::size_t run_key_wrap(CipherDirection direction, const SecretKey& wrapping_key,
                         std::string_view input, std::span<char, 2 * SecretKey::size> output) {
  const CipherContext context = new_cipher_context(EVP_aes_256_wrap(), direction);
  check(EVP_CipherInit_ex2(context.get(), nullptr, unsigned_bytes(wrapping_key.view()), nullptr, -1,
                           nullptr) == 1);
  int written = 0;
  const int done = EVP_CipherUpdate(context.get(), writable_bytes(output.data()), &written,
                                    unsigned_bytes(input), static_cast<int>(input.size()));
  return done == 1 && written > 0 ? static_cast<std::size_t>(written) : 0;
}

std::uint64_t next_aead_serial() {
  static std::atomic<std::uint64_t> last{0};
  return last.fetch_add(1, std::memory_order_relaxed) + 1;
}

}  // namespace

SecretKey::SecretKey(std::string_view bytes) {
  check(bytes.size() == size);
  std::ranges::copy(bytes, bytes_.begin());
}

SecretKey SecretKey::generate(Random& random) {
  SecretKey key;
  for (std::size_t at = 0; at < size; at += sizeof(std::uint64_t))
    store_fixed(key.bytes_.data() + at, random.next());
  return key;
}

SecretKey::~SecretKey() { erase_secret(bytes_); }

void erase_secret(std::span<char> bytes) { OPENSSL_cleanse(bytes.data(), bytes.size()); }

SecretKey derive_key(const SecretKey& key, std::string_view label) {
  std::array<char, SecretKey::size> mac{};
  std::size_t written = 0;
  check(EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA256", nullptr, key.view().data(), SecretKey::size,
                  unsigned_bytes(label), label.size(), writable_bytes(mac.data()), mac.size(),
                  &written) != nullptr);
  const SecretKey derived({mac.data(), written});
  erase_secret(mac);
  return derived;
}

std::string wrap_key(const SecretKey& wrapping_key, const SecretKey& key) {
  std::array<char, 2 * SecretKey::size> wrapped{};
  check(run_key_wrap(CipherDirection::encrypt, wrapping_key, key.view(), wrapped) ==
        wrapped_key_size);
  return {wrapped.data(), wrapped_key_size};
}

std::optional<SecretKey> unwrap_key(const SecretKey& wrapping_key, std::string_view wrapped) {
  if (wrapped.size() != wrapped_key_size) return std::nullopt;
  std::array<char, 2 * SecretKey::size> bytes{};
  std::optional<SecretKey> key;
  if (run_key_wrap(CipherDirection::decrypt, wrapping_key, wrapped, bytes) == SecretKey::size)
    key.emplace(std::string_view(bytes.data(), SecretKey::size));
  else
    ERR_clear_error();
  erase_secret(bytes);
  return key;
}

Aead::Aead(const SecretKey& key) : key_(key), serial_(next_aead_serial()) {}

void Aead::seal(std::uint64_t nonce, std::string_view associated, std::span<char> message) const {
  check(message.size() >= tag_size);
  const std::size_t size = message.size() - tag_size;
  thread_local GcmContext context(CipherDirection::encrypt);
  context.begin(key_, serial_, nonce);
  context.update(associated, nullptr);
  context.update({message.data(), size}, message.data());
  check(context.finish());
  check(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, tag_size,
                            message.data() + size) == 1);
}

bool Aead::open(std::uint64_t nonce, std::string_view associated, std::span<char> message) const {
  if (message.size() >= tag_size) {
    const std::size_t size = message.size() - tag_size;
    thread_local GcmContext context(CipherDirection::decrypt);
    context.begin(key_, serial_, nonce);
    context.update(associated, nullptr);
    context.update({message.data(), size}, message.data());
    check(EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, tag_size,
                              message.data() + size) == 1);
    if (context.finish()) return true;
    ERR_clear_error();  // the queue is shared with the thread's TLS connections
  }
  erase_secret(message);
  return false;
}

}  // namespace ouro
