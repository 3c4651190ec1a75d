#include "security/name_map.hpp"

#include "tests/support/catch.hpp"
#include "tests/support/must.hpp"

#include <set>
#include <string>
#include <vector>

namespace ouro::security::name_map_test {
namespace {

std::string mapped(const std::string& rules, const std::vector<std::string>& texts) {
  return must(NameMap::parse(rules)).map(texts);
}

TEST_CASE("the stars of a name are replaced by what those of the pattern match") {
  CHECK(mapped("system:serviceaccount:*:*=*.*", {"system:serviceaccount:prod:a.b"}) == "prod.a.b");
  CHECK(mapped("*@example.com=*", {"ann.lee@example.com"}) == "ann.lee");
  CHECK(mapped("auth0|*=auth0-*", {"auth0|123"}) == "auth0-123");
  CHECK(mapped("repo:a/b:ref:*=ci", {"repo:a/b:ref:main"}) == "ci");
  CHECK(mapped("a=b=c", {"a=b"}) == "c");
}

TEST_CASE("a pattern matches the whole text, and a star stays within its part") {
  for (const char* const text : {"ann@example.com.evil", "@example.com", "a/b@example.com", ""})
    CHECK(mapped("*@example.com=staff", {text}).empty());
  CHECK(mapped("ns:prod=shop", {"ns:production", "xns:prod"}).empty());
  CHECK(mapped("URI:spiffe://td/*=shop", {"URI:spiffe://td/a/b"}).empty());
  CHECK(mapped("DNS:*.svc=shop", {"DNS:a.b.svc", "DNS:*.svc"}).empty());
}

TEST_CASE("a rule maps no two texts to the same name, and none to an invalid name") {
  CHECK(mapped("*/*=*.*", {"a/b.c"}) == "a.b.c");
  CHECK(mapped("*/*=*.*", {"a.b/c"}).empty());
  CHECK(mapped("*=*", {"a b", ".a", std::string(65, 'a'), std::string("admin\0x", 7)}).empty());
}

TEST_CASE("the first rule that applies decides, unless it is ambiguous") {
  CHECK(mapped("b-*=*,a-*=*", {"a-one", "b-two"}) == "two");
  CHECK(mapped("a-*=same", {"a-one", "a-two"}) == "same");
  CHECK(mapped("a-*=*,a-one=one", {"a-one", "a-two"}).empty());
}

TEST_CASE("a text for which its rule gives no valid name does not reach a wider rule") {
  const char* const rules = "*@partner=partner-*,*/*=*-*,*=staff";
  CHECK(mapped(rules, {"kim@partner"}) == "partner-kim");
  CHECK(mapped(rules, {"kim"}) == "staff");
  CHECK(mapped(rules, {"kim+db@partner"}).empty());
  CHECK(mapped(rules, {std::string(64, 'a') + "@partner", "kim"}).empty());
  CHECK(mapped("*/*=*-*,*/*=staff", {"a-b/c"}).empty());
  CHECK(mapped(rules, {"kim+db@partner", "kim@partner"}) == "partner-kim");
}

TEST_CASE("escaping gives each text a name of its own, and is off by default") {
  const NameMap rules = must(NameMap::parse("*=sso-*", true));
  const auto name = [&rules](const std::string& text) { return rules.map(text); };
  CHECK(mapped("*=sso-*", {"auth0|65f0"}).empty());
  CHECK(name("auth0|65f0") == "sso-auth0_7C65f0");
  CHECK(name("john_dean@example.com") == "sso-john_dean@example.com");
  CHECK(name("a:b").empty());
  CHECK(name(std::string(21, '+')).empty());
  std::vector<std::string> texts{""};
  for (std::size_t i = 0; texts[i].size() < 5; ++i)
    for (const char c : std::string("_|7C5F")) texts.push_back(texts[i] + c);
  std::set<std::string> names;
  for (const std::string& text : texts) names.insert(name(text));
  CHECK(names.size() == texts.size());
}

TEST_CASE("a malformed rule is an error") {
  for (const char* const rules : {"a", "=a", "a=", "a=b,", "a=b, c=d", "a=*", "*/*=*", "**=a",
                                  "*/*=**", "a=b c", "DNS:*.Example=*"}) {
    CAPTURE(rules);
    CHECK(NameMap::parse(rules).has_error());
  }
  CHECK(must(NameMap::parse("")).empty());
}

}  // namespace
}  // namespace ouro::security::name_map_test
