// The sizes of buckets and arcs are estimated with bounded work.
#include "kv/storage/bucket_size.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "base/random.hpp"
#include "engine/sampling.hpp"
#include "kv/storage/arc_measurement.hpp"
#include "kv/storage/bucket_places.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/key_index.hpp"
#include "tests/kv/transfer_steps.hpp"

#include <array>
#include <cmath>
#include <string>

namespace ouro::kv::bucket_size_test {
namespace {

struct Keys {
  std::string bucket;
  unsigned count = 0;
  unsigned per_token = 1;
  std::uint64_t expires = 0;
  std::size_t value_bytes = 94;
  unsigned first = 0;
};

/// Stores keys of 6 bytes, and builds the name index.
void store(TransferHost& host, const Keys& keys) {
  Object object;
  Sibling& sibling = object.live.emplace_back();
  sibling.dot = {{source_a, 1}, 1};
  SeededRandom random(1);
  std::string value;
  while (value.size() < keys.value_bytes) put_fixed(value, random.next());
  sibling.value = SharedBytes(value.substr(0, keys.value_bytes));
  sibling.expires = keys.expires;
  std::string record;
  for (const SharedBytes& piece : encode_record(object)) record += piece.view();
  engine::Batch batch;
  for (unsigned i = keys.first; i < keys.first + keys.count; ++i) {
    const ring::Token token = hash64(keys.bucket + std::to_string(i / keys.per_token));
    batch.put(data_table, data_key({token, keys.bucket, 1, std::to_string(100'000 + i)}), record);
  }
  const auto stored = host.db().commit_sync(std::move(batch), engine::Durability::disk);
  REQUIRE(stored);
  build_key_index(host.db());
}

BucketSize size_of(Transfer& t, std::string_view bucket, WallTime now = 0) {
  const auto size = estimate_bucket_size(
      t.a().db(), t.view(), {bucket, source_a, now, {.rows = 1000, .lookups = 64, .blocks = 64}});
  REQUIRE(size);
  return *size;
}

TEST_CASE("a small bucket beside a large one is counted", "[bucket_size]") {
  Transfer t;
  store(t.a(), {"large", 5000});
  store(t.a(), {"small", 3});
  const BucketSize size = size_of(t, "small");
  CHECK(size.accuracy == SizeAccuracy::counted);
  CHECK(size.keys == 3);
  CHECK(size.bytes == 300);
  CHECK(size_of(t, "unused").keys == 0);
}

TEST_CASE("a large bucket is extrapolated from a sample", "[bucket_size]") {
  Transfer t;
  store(t.a(), {"large", 5000});
  store(t.a(), {"other", 2000});
  const BucketSize size = size_of(t, "large");
  CHECK(size.accuracy == SizeAccuracy::sampled);
  CHECK(std::abs(size.keys - 5000) < 500);
  CHECK(std::abs(size.bytes - 500'000) < 50'000);
}

bool is_near(double estimate, double exact) { return std::abs(estimate - exact) <= exact / 5; }

/// Checks the estimate for the arcs of each parity, as a plan that moves half of them would add it.
void check_arcs(Transfer& t) {
  std::array<double, 2> exact{}, estimate{};
  const auto rows = t.a().db().scan(data_table, {});
  for (rows->seek_to_first(); rows->valid(); rows->next())
    exact.at(t.view().arc_of(parse_data_key(rows->key())->token) % 2) +=
        static_cast<double>(rows->key().size() + rows->value().size());
  const auto measured = measure_arcs(t.a().db(), t.view(), source_a, 128);
  REQUIRE(measured);
  for (const auto& [arc, bytes] : measured->bytes)
    estimate.at(arc.arc % 2) += static_cast<double>(bytes);
  CAPTURE(exact[0], estimate[0], exact[1], estimate[1]);
  CHECK((is_near(estimate[0], exact[0]) && is_near(estimate[1], exact[1])));
}

TEST_CASE("sizes are within a fifth for any shape of data", "[bucket_size]") {
  Transfer t;
  t.double_arcs(6);
  Keys more{.bucket = "b", .first = 10'000};
  unsigned small = 4000, copies = 1;
  SECTION("small values") { more.count = 4000; }
  SECTION("one large partition") { more.count = more.per_token = 10'000; }
  SECTION("few large values") {
    more.count = 5;
    more.value_bytes = 300'000;
    SECTION("among sampled names") {}
    SECTION("among counted names") { small = 900; }
    SECTION("that were overwritten") { copies = 2; }
  }
  store(t.a(), {"b", small});
  for (unsigned i = 0; i < copies; ++i) {
    store(t.a(), more);
    REQUIRE(t.a().db().flush_sync());
  }
  const BucketSize size = size_of(t, "b");
  CAPTURE(size.keys, size.bytes);
  CHECK(is_near(size.keys, small + more.count));
  CHECK(is_near(size.bytes,
                100.0 * small + static_cast<double>(more.count * (6 + more.value_bytes))));
  check_arcs(t);
}

TEST_CASE("recent writes do not stand for a bucket that the sample misses", "[bucket_size]") {
  Transfer t;
  store(t.a(), {"small", 300, 300});
  store(t.a(), {.bucket = "large", .count = 40, .value_bytes = 100'000});
  REQUIRE(t.a().db().flush_sync());
  store(t.a(), {.bucket = "small", .count = 10, .first = 300});
  CHECK(is_near(size_of(t, "small").bytes, 31'000));
}

TEST_CASE("the bucket that fills the largest arc is named", "[bucket_size]") {
  Transfer t;
  store(t.a(), {"even", 1000});
  store(t.a(), {"placed", 2000, 2000});
  CHECK(measure_arcs(t.a().db(), t.view(), source_a)->largest_arc_bucket == "placed");
}

TEST_CASE("a sample reads a bounded number of large values", "[bucket_size]") {
  Transfer t;
  store(t.a(), {.bucket = "b", .count = 100, .value_bytes = 20'000});
  REQUIRE(t.a().db().flush_sync());
  unsigned read = 0;
  double keys = 0;
  const auto count = [&](const engine::SampledEntry& entry) {
    ++read;
    keys += entry.weight;
    return Status();
  };
  REQUIRE(
      engine::sample_table(t.a().db(), data_table, {.large_bytes = 0, .large_values = 10}, count));
  CHECK(read <= 10);
  CHECK(is_near(keys, 100));
}

TEST_CASE("expired keys are not counted", "[bucket_size]") {
  Transfer t;
  store(t.a(), {"sessions", 10, 1, 500});
  CHECK(size_of(t, "sessions", 499).keys == 10);
  CHECK(size_of(t, "sessions", 500).keys == 0);
}

}  // namespace
}  // namespace ouro::kv::bucket_size_test
