#include "kv/coordinator/write_terms.hpp"

#include "kv/model/object.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::kv::write_terms_test {
namespace {

cluster::BucketProperties bucket() { return {}; }

TEST_CASE("a write without terms has its bucket's") {
  cluster::BucketProperties properties = bucket();
  CHECK(*settle_terms({}, {}, properties, 3) == WriteDemands{2, 0});
  properties.w = 3;
  properties.pw = 2;
  properties.durability = cluster::Durability::os;
  properties.sloppy = false;
  CHECK(*settle_terms({}, {}, properties, 3) == WriteDemands{3, 2, cluster::Durability::os, false});
}

TEST_CASE("a write's own terms go before its bucket's") {
  cluster::BucketProperties properties = bucket();
  properties.pw = 2;
  WriteTerms terms;
  terms.pw = 0;
  terms.durability = cluster::Durability::memory;
  CHECK(*settle_terms(1u, terms, properties, 3) == WriteDemands{1, 0, cluster::Durability::memory});
}

TEST_CASE("whoever asks for primaries only gets as many replicas") {
  WriteTerms terms;
  terms.pw = 3;
  CHECK(*settle_terms({}, terms, bucket(), 3) == WriteDemands{3, 3});
}

TEST_CASE("a bucket's primaries are not given up by asking for fewer replicas") {
  cluster::BucketProperties properties = bucket();
  properties.pw = 2;
  CHECK(*settle_terms(1u, {}, properties, 3) == WriteDemands{2, 2});
}

std::string refusal(std::optional<unsigned> w, std::optional<unsigned> pw, std::size_t replicas) {
  WriteTerms terms;
  terms.pw = pw;
  const Outcome<WriteDemands> settled = settle_terms(w, terms, bucket(), replicas);
  REQUIRE(settled.has_error());
  CHECK(settled.error().code == FailureCode::invalid_argument);
  return settled.error().detail;
}

TEST_CASE("what cannot be is refused by name") {
  CHECK(refusal(4u, {}, 3).starts_with("w is 4"));
  CHECK(refusal(0u, {}, 3).starts_with("w is 0"));
  CHECK(refusal({}, 4u, 3).starts_with("pw is 4"));
  CHECK(refusal(1u, 2u, 3).starts_with("pw is 2 and w is 1"));
}

TEST_CASE("a part that is too large is refused by name, with what is allowed") {
  cluster::BucketProperties properties = bucket();
  properties.value_max = 10;
  WriteOrder order;
  order.value = SharedBytes(std::string(10, 'v'));
  order.meta = std::string(meta_size_max, 'm');
  order.terms.idempotency_key = std::string(idempotency_key_size_max, 'i');
  CHECK_FALSE(check_sizes(order, properties));
  SECTION("the value, by its bucket") {
    order.value = SharedBytes(std::string(11, 'v'));
    CHECK(check_sizes(order, properties)->detail == "the value has 11 bytes; the limit is 10");
  }
  SECTION("the metadata") {
    order.meta += 'm';
    CHECK(check_sizes(order, properties)->detail.starts_with("the user metadata has 65537"));
  }
  SECTION("the idempotency key") {
    order.terms.idempotency_key += 'i';
    CHECK(check_sizes(order, properties)->detail.starts_with("the idempotency key has 257"));
  }
  SECTION("the time to live") {
    order.ttl_seconds = std::uint64_t{1} << 40;
    CHECK(check_sizes(order, properties)->detail.starts_with("the TTL may be at most"));
  }
}

TEST_CASE("a value lives as long as the write says, else as its bucket does") {
  cluster::BucketProperties properties = bucket();
  properties.ttl_seconds = 60;
  WriteOrder order;
  CHECK(ttl_of(order, properties) == 60);
  order.ttl_seconds = 0;
  CHECK(ttl_of(order, properties) == 0);
}

}  // namespace
}  // namespace ouro::kv::write_terms_test
