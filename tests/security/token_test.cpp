#include "security/token.hpp"

#include "base/text.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::security::token_test {
namespace {

TEST_CASE("a token is parsed back into its id and epoch") {
  SeededRandom random(1);
  const std::string stem = generate_token(random), issued = issued_token(stem, 47);
  CHECK(stem.size() == 86);
  CHECK(generate_token(random) != stem);
  CHECK(parse_token(stem).value().epoch == 0);
  const TokenParts parts = parse_token(issued).value();
  CHECK(std::string(parts.id) == stem.substr(5, 16));
  CHECK(std::string(parts.stem) == stem);
  CHECK(parts.epoch == 47);
}

TEST_CASE("a token has only one spelling") {
  SeededRandom random(2);
  const std::string stem = generate_token(random);
  for (const char* const suffix :
       {"_", "_0", "_07", "_-1", "_+1", "_1x", "0", " ", "_18446744073709551616"}) {
    CAPTURE(suffix);
    CHECK_FALSE(parse_token(stem + suffix).has_value());
  }
  for (std::size_t at = 0; at < stem.size(); ++at) {
    CAPTURE(at);
    CHECK_FALSE(parse_token(stem.substr(0, at)).has_value());
    CHECK_FALSE(parse_token(std::string(stem).replace(at, 1, "A")).has_value());
  }
}

TEST_CASE("a token that a cluster issued is no admin token, and the error does not quote it") {
  SeededRandom random(3);
  const std::string stem = generate_token(random);
  CHECK(check_admin_token(stem).has_value());
  const Status issued = check_admin_token(issued_token(stem, 9));
  REQUIRE(issued.has_error());
  CHECK(!issued.error().message.contains(stem.substr(22)));
  CHECK(check_admin_token("password").has_error());
}

TEST_CASE("the digest of an admin token enrolls the same token, and is no token itself") {
  SeededRandom random(4);
  const std::string token = generate_token(random);
  const std::string text = token_digest_text(token);
  CHECK(!text.contains(token.substr(22)));
  CHECK_FALSE(parse_token(text).has_value());
  for (const std::string& form : {token, text}) {
    const TokenDigest parsed = parse_admin_token(form).value();
    CHECK(parsed.id == token.substr(5, 16));
    CHECK(parsed.digest == secure_digest(token));
  }
  for (const std::string& bad : {text + "0", text + "_1", text.substr(0, text.size() - 1)})
    CHECK(check_admin_token(bad).has_error());
}

TEST_CASE("the digest is SHA-256") {
  CHECK(to_hex(secure_digest("abc")) ==
        "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
}

}  // namespace
}  // namespace ouro::security::token_test
