// The verifier, the key set and its keeper. tests/integration/identity_test.py has all algorithms.
#include "base/base64.hpp"
#include "security/jose_json.hpp"
#include "security/jwks_keeper.hpp"
#include "security/jwt_verifier.hpp"
#include "sim/clock.hpp"
#include "sim/file_system.hpp"
#include "sim/lane.hpp"
#include "sim/run.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/must.hpp"
#include "tests/support/timer_loop.hpp"

#include <openssl/evp.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::security::jwt_test {
namespace {

using namespace std::chrono_literals;
using Kind = Rejection::Kind;

std::string url64(std::string_view bytes) { return encode_base64(bytes, Base64::url); }
unsigned char* octets(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

/// An Ed25519 key that depends only on its id, a letter.
class Signer {
 public:
  explicit Signer(char id) : id_(1, id) {
    std::string seed(32, id);
    key_.reset(EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, octets(seed), seed.size()),
               EVP_PKEY_free);
  }

  std::string jwk() const {
    std::string bytes(32, '\0');
    std::size_t size = bytes.size();
    EVP_PKEY_get_raw_public_key(key_.get(), octets(bytes), &size);
    return R"({"kty":"OKP","crv":"Ed25519","kid":")" + id_ + R"(","x":")" + url64(bytes) + "\"}";
  }

  /// `more` are further claims, each followed by a comma. They replace the usual ones.
  std::string token(const std::string& more = {}, std::string header = {},
                    const std::string& expiry = "1e11") const {
    if (header.empty()) header = R"({"alg":"EdDSA","kid":")" + id_ + "\"}";
    std::string text =
        url64(header) + "." +
        url64(R"({"iss":"i","aud":"a","sub":"u",)" + more + R"("exp":)" + expiry + "}");
    std::string signature(64, '\0');
    std::size_t size = signature.size();
    const std::shared_ptr<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
    EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key_.get());
    EVP_DigestSign(context.get(), octets(signature), &size, octets(text), text.size());
    return text + "." + url64(signature);
  }

 private:
  std::string id_;
  std::shared_ptr<EVP_PKEY> key_;
};

std::string key_set(const std::string& keys) { return R"({"keys":[)" + keys + "]}"; }

/// A node with the issuer "i". To restart it, make another with the same files.
struct Issuer {
  explicit Issuer(std::shared_ptr<sim::FileSystem> disk = std::make_shared<sim::FileSystem>())
      : files(std::move(disk)) {
    configure("here");
  }
  ~Issuer() {
    for (sim::QueueLane* const lane : lanes) lane->run_all();
    sim::run(scheduler, life, keeper.close(), 1h);
  }

  IssuerSettings settings(const std::string& location) {
    const auto load = [this] {
      ++loads;
      return served;
    };
    return {"", {"i", "a", "sub", must(NameMap::parse("*=*"))}, {location, 60s, load, true}};
  }
  void configure(const std::string& location) { keeper.configure({{}, {settings(location)}}); }
  /// The first `hung` lanes run nothing.
  void pass(Duration time, std::size_t hung = 0) {
    for (const Instant end = clock.now() + time; clock.now() < end;) {
      scheduler.run_for(50ms);
      for (std::size_t i = hung; i < lanes.size(); ++i) lanes[i]->run_all();
    }
  }
  JwtVerdict verify(const std::string& token, std::string_view source = "10.0.0.1") {
    return verifier.verify(token, source, clock);
  }
  std::unique_ptr<Lane> make_lane() {
    auto lane = std::make_unique<sim::QueueLane>();
    lanes.push_back(lane.get());
    return lane;
  }

  const Signer first{'a'}, second{'b'};
  Result<std::string> served = key_set(first.jwk());
  unsigned loads = 0;
  std::shared_ptr<sim::FileSystem> files;
  sim::Scheduler scheduler{1};
  sim::Life life = scheduler.new_life();
  sim::SimClock clock{scheduler, life};
  std::vector<sim::QueueLane*> lanes;
  IdentityTrust trust;
  TimerLoop loop{scheduler.get_executor(), clock};
  JwksKeeper keeper{loop,
                    {trust, clock, JwksCache(*files, "node/jwks"), [this] { return make_lane(); },
                     [](const IssuerSettings&, const KeySet&) {}, [](const Error&) {}}};
  JwtVerifier verifier{trust};
};

TEST_CASE("a JWT is undecided until the keys are loaded, and then verified once") {
  Issuer issuer;
  const std::string token = issuer.first.token();
  CHECK(issuer.verify(token).rejection.kind == Kind::undecided);
  issuer.pass(1s);
  const JwtVerdict verdict = issuer.verify(token);
  REQUIRE(verdict.jwt != nullptr);
  CHECK(verdict.jwt->user == "u");
  issuer.pass(200s);
  CHECK(issuer.loads == 4);
  CHECK(issuer.verify(token).jwt == verdict.jwt);
}

TEST_CASE("no changed or shortened JWT is accepted") {
  Issuer issuer;
  issuer.pass(1s);
  const std::string token = issuer.first.token();
  REQUIRE(issuer.verify(token).jwt != nullptr);
  for (std::size_t at = 0; at < token.size(); ++at) {
    CAPTURE(at);
    std::string changed = token;
    changed[at] = changed[at] == 'A' ? 'B' : 'A';
    CHECK(issuer.verify(changed).jwt == nullptr);
    CHECK(issuer.verify(token.substr(0, at)).jwt == nullptr);
    issuer.pass(200ms);
  }
}

TEST_CASE("a well signed JWT of an unsupported form is rejected") {
  Issuer issuer;
  issuer.pass(1s);
  for (const char* const header :
       {R"({"alg":"EdDSA","kid":"a","crit":["b64"]})", R"({"alg":"HS256","kid":"a"})",
        R"({"alg":"RS256","kid":"a"})", R"({"alg":["EdDSA"]})", "[]"})
    CHECK(issuer.verify(issuer.first.token("", header)).jwt == nullptr);
  const std::string deep = "\"x\":" + std::string(2000, '[') + std::string(2000, ']') + ",";
  for (const std::string& claim :
       {deep, std::string(R"("nbf":"0",)"), std::string(R"("nbf":1e300,)")})
    CHECK(issuer.verify(issuer.first.token(claim)).jwt == nullptr);
}

TEST_CASE("a JWT without a key id needs a set with one suitable key") {
  Issuer issuer;
  issuer.pass(1s);
  const std::string token = issuer.first.token("", R"({"alg":"EdDSA"})");
  CHECK(issuer.verify(token).jwt != nullptr);
  issuer.served = key_set(issuer.first.jwk() + "," + issuer.second.jwk());
  issuer.pass(61s);
  CHECK(issuer.verify(token).jwt == nullptr);
}

TEST_CASE("unknown keys have the key set loaded early, but only every few seconds") {
  Issuer issuer;
  issuer.pass(10s);
  const std::string token = issuer.second.token();
  CHECK(issuer.verify(token).rejection.kind == Kind::undecided);
  issuer.pass(1s);
  CHECK(issuer.verify(token).rejection.kind == Kind::invalid);
  for (int i = 0; i < 200; ++i) {
    issuer.verify(token);
    issuer.pass(100ms);
  }
  CHECK(issuer.loads <= 6);
  issuer.served = key_set(issuer.second.jwk());
  issuer.pass(6s);
  issuer.verify(token);
  issuer.pass(1s);
  CHECK(issuer.verify(token).jwt != nullptr);
  CHECK(issuer.verify(issuer.first.token()).jwt == nullptr);
}

TEST_CASE("a key that is published just after a load is never called invalid") {
  for (const std::string header : {"", R"({"alg":"EdDSA"})"}) {
    for (const bool after_request : {false, true}) {
      CAPTURE(header, after_request);
      Issuer issuer;
      issuer.pass(200ms);
      if (after_request) issuer.verify(Signer('c').token());
      issuer.pass(300ms);
      issuer.served = key_set(issuer.second.jwk());
      const std::string token = issuer.second.token("", header);
      const Instant deadline = issuer.clock.now() + (after_request ? 6s : 1s);
      for (JwtVerdict verdict; (verdict = issuer.verify(token)).jwt == nullptr;) {
        REQUIRE(verdict.rejection.kind == Kind::undecided);
        REQUIRE(issuer.clock.now() < deadline);
        issuer.pass(100ms);
      }
    }
  }
}

TEST_CASE("a load that was under way when a key was first missed does not make it invalid") {
  Issuer issuer;
  issuer.pass(1s);
  issuer.pass(61s, 1);
  CHECK(issuer.verify(issuer.second.token()).rejection.kind == Kind::undecided);
  issuer.scheduler.run_for(50ms);
  REQUIRE(issuer.lanes[0]->run_one());
  issuer.pass(1s, 1);
  CHECK(issuer.verify(issuer.second.token()).rejection.kind == Kind::undecided);
  issuer.pass(1s);
  CHECK(issuer.verify(issuer.second.token()).rejection.kind == Kind::invalid);
}

TEST_CASE("a node that starts while its issuer is down uses the last keys, or awaits keys") {
  const auto files = std::make_shared<sim::FileSystem>();
  const auto run_before = [&files] {
    Issuer before(files);
    before.pass(1s);
    before.served = key_set(before.second.jwk());
    before.pass(61s);
  };
  const auto restart = [&files](const std::string& location) {
    Issuer after(files);
    after.served = Error{ErrorCode::unreachable, "down"};
    after.configure(location);
    after.pass(1s);
    CHECK(after.trust.current()->problems() == "down");
    CHECK(after.verify(after.first.token()).jwt == nullptr);
    const bool accepts = after.verify(after.second.token()).jwt != nullptr;
    CHECK(after.trust.current()->awaits_keys == !accepts);
    return accepts;
  };
  CHECK(!restart("here"));
  run_before();
  CHECK(restart("here"));
  CHECK(!restart("elsewhere"));
}

TEST_CASE("an issuer that is added to a running node does not make it await keys") {
  Issuer issuer;
  CHECK(issuer.trust.current()->awaits_keys);
  issuer.pass(1s);
  issuer.served = Error{ErrorCode::unreachable, "down"};
  issuer.configure("elsewhere");
  issuer.pass(1s);
  CHECK(!issuer.trust.current()->awaits_keys);
}

TEST_CASE("a stored key set is not used if it is old or damaged") {
  sim::FileSystem files;
  const JwksCache cache(files, "node/jwks");
  const IssuerSettings issuer{"people", {"i"}, {"url"}};
  REQUIRE(cache.store(issuer, "keys", 5).has_value());
  CHECK(cache.load(issuer, 5 + JwksCache::age_max) == "keys");
  CHECK(!cache.load(issuer, 6 + JwksCache::age_max));
  CHECK(!cache.load({"people", {"other"}, {"url"}}, 5));
  const std::string path = "node/jwks/issuer-people", bytes = must(files.read_file(path));
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    std::string changed = bytes;
    changed[at] ^= 1;
    for (const std::string& damaged : {changed, bytes.substr(0, at)}) {
      REQUIRE(replace_file(files, path, damaged).has_value());
      CHECK(!cache.load(issuer, 5));
    }
  }
}

TEST_CASE("each issuer has its own keys and rules, and is not delayed by another") {
  Issuer issuer;
  IssuerSettings people{"people", {"p", "a", "sub", must(NameMap::parse("*=sso-*"))}};
  people.jwks = {"there", 60s,
                 [&issuer]() -> Result<std::string> { return key_set(issuer.second.jwk()); }};
  issuer.keeper.configure({{}, {issuer.settings("here"), people}});
  issuer.pass(1s, 1);
  const JwtVerdict person = issuer.verify(issuer.second.token(R"("iss":"p",)"));
  REQUIRE(person.jwt != nullptr);
  CHECK(person.jwt->user == "sso-u");
  issuer.pass(1s);
  CHECK(issuer.verify(issuer.first.token()).jwt != nullptr);
  CHECK(issuer.verify(issuer.second.token()).jwt == nullptr);
  CHECK(issuer.verify(issuer.first.token(R"("iss":"p",)")).jwt == nullptr);
  issuer.pass(1s);
  issuer.keeper.configure({{}, {people}});
  CHECK(issuer.verify(person.jwt->text).jwt != nullptr);
  CHECK(issuer.verify(issuer.first.token()).rejection.kind == Kind::unrecognized);
  issuer.pass(1s);
}

TEST_CASE("a failed load keeps the keys, and a new location does not") {
  Issuer issuer;
  issuer.pass(1s);
  issuer.served = std::string("<html>");
  issuer.pass(61s);
  CHECK(issuer.trust.current()->problems().starts_with("here: "));
  CHECK(issuer.verify(issuer.first.token()).jwt != nullptr);
  issuer.configure("elsewhere");
  issuer.pass(1s);
  CHECK(issuer.verify(issuer.first.token()).rejection.kind == Kind::undecided);
  issuer.served = key_set(issuer.first.jwk());
  issuer.pass(6s);
  CHECK(issuer.trust.current()->problems().empty());
  CHECK(issuer.verify(issuer.first.token()).jwt != nullptr);
}

TEST_CASE("wrong signatures are limited by address, and do not affect known tokens") {
  Issuer issuer;
  issuer.pass(1s);
  const std::string known = issuer.first.token();
  const std::string wrong = issuer.second.token("", R"({"alg":"EdDSA","kid":"a"})");
  REQUIRE(issuer.verify(known).jwt != nullptr);
  for (unsigned i = 0; i < JwtVerifier::failures_per_source; ++i)
    REQUIRE(issuer.verify(wrong).rejection.kind == Kind::invalid);
  CHECK(issuer.verify(wrong).rejection.kind == Kind::undecided);
  CHECK(issuer.verify(issuer.first.token(R"("jti":1,)"), "10.0.0.2").jwt != nullptr);
  unsigned checked = JwtVerifier::failures_per_source;
  for (unsigned i = 0; i < 500; ++i)
    if (issuer.verify(wrong, std::to_string(i)).rejection.kind == Kind::invalid) ++checked;
  CHECK(checked == JwtVerifier::failures_max);
  CHECK(issuer.verify(known).jwt != nullptr);
  issuer.pass(1s);
  CHECK(issuer.verify(issuer.first.token(R"("jti":2,)")).jwt != nullptr);
}

TEST_CASE("the cache of JWTs is bounded, and keeps those that are in use") {
  Issuer issuer;
  issuer.pass(1s);
  const std::string used = issuer.first.token(), padding(5000, 'x');
  const JwtVerdict first = issuer.verify(used);
  for (int i = 0; i < 800; ++i) {
    const std::string claim = R"("jti":")" + padding + std::to_string(i) + "\",";
    REQUIRE(issuer.verify(issuer.first.token(claim)).jwt != nullptr);
    if (i % 100 == 0) CHECK(issuer.verify(used).jwt == first.jwt);
  }
  CHECK(issuer.verifier.cached() <= 2 * JwtVerifier::generation_bytes_max / 6700);
}

TEST_CASE("a cached JWT expires") {
  Issuer issuer;
  issuer.pass(1s);
  const std::string token =
      issuer.first.token("", "", std::to_string(issuer.clock.wall() / 1'000'000 + 10));
  const JwtVerdict first = issuer.verify(token);
  REQUIRE(first.jwt != nullptr);
  issuer.pass(8s);
  CHECK(issuer.verify(token).jwt == first.jwt);
  issuer.pass(2s);
  CHECK(issuer.verify(token).jwt == nullptr);
  CHECK(issuer.verifier.verify_again(*first.jwt, issuer.clock).jwt == nullptr);
}

TEST_CASE("withdrawing a key rejects its JWTs in both generations of the cache") {
  Issuer issuer;
  issuer.pass(1s);
  const std::string padding(5000, 'x');
  std::vector<std::string> tokens;
  for (std::size_t bytes = 0; bytes <= JwtVerifier::generation_bytes_max;
       bytes += tokens.back().size()) {
    tokens.push_back(issuer.first.token(R"("jti":")" + padding + std::to_string(bytes) + "\","));
    REQUIRE(issuer.verify(tokens.back()).jwt != nullptr);
  }
  REQUIRE(issuer.verifier.cached() == tokens.size());
  issuer.served = key_set(issuer.second.jwk());
  issuer.pass(61s);
  CHECK(issuer.verify(tokens.front()).jwt == nullptr);
  CHECK(issuer.verify(tokens.back()).jwt == nullptr);
}

TEST_CASE("a key set keeps its usable keys, and is an error if it has only others") {
  const std::string good = Signer('a').jwk(), zeros = url64(std::string(32, '\0'));
  const std::string modulus = url64(std::string(256, '\xff'));
  const std::string off_curve =
      R"({"kty":"EC","crv":"P-256","x":")" + zeros + R"(","y":")" + zeros + "\"}";
  for (const std::string& bad :
       {std::string(R"({"kty":"oct","k":"c2VjcmV0"})"), std::string("7"),
        R"({"use":"enc",)" + good.substr(1), R"({"alg":"RS256",)" + good.substr(1),
        std::string(R"({"kty":"OKP","crv":"Ed25519"})"), off_curve,
        R"({"kty":"RSA","e":"AQAB","n":")" + url64(std::string(128, '\xff')) + "\"}",
        R"({"kty":"RSA","e":"AQ","n":")" + modulus + "\"}"}) {
    CAPTURE(bad);
    CHECK(parse_jwks(key_set(bad)).has_error());
    CHECK(must(parse_jwks(key_set(std::string(bad).append(",").append(good)))).size() == 1);
  }
  CHECK(must(parse_jwks(key_set(""))).empty());
  for (const char* const text : {"", "[]", R"({"keys":{}})", R"({"jwks_uri":"https://a"})"})
    CHECK(parse_jwks(text).has_error());
}

}  // namespace
}  // namespace ouro::security::jwt_test
