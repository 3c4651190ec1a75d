// AES-256-GCM, key wrapping and the key file format, against published test vectors where they
// exist.
#include "base/keyring.hpp"

#include "base/base64.hpp"
#include "base/text.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::keyring_test {

constexpr const char* counting_key =
    "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";

TEST_CASE("AES-256-GCM matches test case 14 of its specification", "[aead]") {
  std::string message(16 + Aead::tag_size, '\0');
  Aead(SecretKey()).seal(0, "", message);
  CHECK(message == *from_hex("cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919"));
}

TEST_CASE("a message opens only with its own key, nonce and associated data", "[aead]") {
  const Aead aead{SecretKey(*from_hex(counting_key))}, other{SecretKey()};
  std::string sealed = "secret" + std::string(Aead::tag_size, ' ');
  aead.seal(7, "head", sealed);
  const auto opened = [&](const Aead& by, std::uint64_t nonce, const char* head, std::size_t size) {
    std::string copy = sealed.substr(0, size);
    const bool ok = by.open(nonce, head, copy);
    if (!ok) CHECK(copy == std::string(size, '\0'));
    return ok ? copy.substr(0, size - Aead::tag_size) : "rejected";
  };
  CHECK(opened(other, 7, "head", sealed.size()) == "rejected");
  for (unsigned bit = 0; bit < 64; ++bit)
    CHECK(opened(aead, 7 ^ (std::uint64_t{1} << bit), "head", sealed.size()) == "rejected");
  CHECK(opened(aead, 7, "tail", sealed.size()) == "rejected");
  CHECK(opened(aead, 7, "head", sealed.size() - 1) == "rejected");
  CHECK(opened(aead, 7, "head", 3) == "rejected");
  CHECK(opened(aead, 7, "head", sealed.size()) == "secret");
}

TEST_CASE("key wrapping matches section 4.6 of RFC 3394", "[aead]") {
  const SecretKey wrapping(*from_hex(counting_key));
  const SecretKey key(
      *from_hex("00112233445566778899aabbccddeeff000102030405060708090a0b0c0d0e0f"));
  const std::string wrapped = wrap_key(wrapping, key);
  CHECK(wrapped ==
        *from_hex("28c9f404c4b810f4cbccb35cfb87f8263f5786e2d80ed326cbc7f0e71a99f43bfb988b"
                  "9b7a02dd21"));
  CHECK(unwrap_key(wrapping, wrapped)->view() == key.view());
  CHECK_FALSE(unwrap_key(key, wrapped));
  CHECK_FALSE(unwrap_key(wrapping, wrapped.substr(8)));
}

TEST_CASE("a key file may hold a key as hexadecimal, base64 or binary", "[keyring]") {
  const std::string bytes = *from_hex(counting_key);
  for (const std::string& text :
       {std::string(counting_key),
        "# note\r\n\r\n  " + encode_base64(bytes, Base64::standard) + "\r\n", bytes,
        key_file_entry(SecretKey(bytes)) + counting_key}) {
    const Result<Keyring> keyring = Keyring::parse(text);
    REQUIRE(keyring);
    CHECK(keyring->keys().size() == 1);
    CHECK(keyring->active()->secret.view() == bytes);
  }
}

TEST_CASE("the first entry of a key file decides how new files are written", "[keyring]") {
  SeededRandom random(1);
  const std::string first = generate_key_file(random), second = generate_key_file(random);
  const MasterKeyId id = Keyring::parse(first)->active_id();
  CHECK(first.contains(key_id_text(id)));
  CHECK(Keyring::parse(first + "plain\n" + second)->active_id() == id);
  const Result<Keyring> rotated = Keyring::parse(second + first);
  CHECK((rotated->active_id() != id && rotated->find(id) != nullptr));
  const Result<Keyring> plain = Keyring::parse("plain\n" + first);
  CHECK((plain->active() == nullptr && plain->find(id) != nullptr));
}

TEST_CASE("an invalid key file is rejected without being quoted", "[keyring]") {
  const std::string key = counting_key;
  SeededRandom random(1);
  std::string too_many;
  for (std::size_t i = 0; i <= Keyring::keys_max; ++i) too_many += generate_key_file(random);
  for (const std::string& text :
       {std::string(), std::string("# only a comment\n"), key.substr(0, 32), key.substr(1),
        key + "00", "-1" + key.substr(2), "0x" + key.substr(2), key + "\nplain text", too_many,
        key + std::string(Keyring::text_size_max, '\n')}) {
    CAPTURE(text.substr(0, 80));
    const Result<Keyring> keyring = Keyring::parse(text);
    REQUIRE_FALSE(keyring);
    CHECK(!keyring.error().message.contains("0506"));
  }
}

}  // namespace ouro::keyring_test
