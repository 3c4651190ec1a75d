// Backups and restores that read several buckets in one pass.
#include "backup/operations/pass_writer.hpp"
#include "backup/operations/segment_plan.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::passes_test {
namespace {

/// Adds twenty buckets of 40 keys and twenty of 2, and counts the requests for single buckets.
struct ManyBuckets : BackupWorld {
  ManyBuckets() {
    for (int i = 0; i < 20; ++i) {
      source.fill("b" + std::to_string(i), 40, "value of bucket " + std::to_string(i));
      source.fill("s" + std::to_string(i), 2, "small " + std::to_string(i));
    }
    count_single_reads();
  }
  void count_single_reads() {
    environment.fault = [this](const std::string& step) {
      single_reads += step.starts_with("read ") ? 1U : 0U;
      return Status();
    };
  }
  bool restores() { return restore().has_value() && target.contents() == source.contents(); }

  static constexpr std::size_t keys = 63 + 20 * 42;
  std::size_t single_reads = 0;
};

TEST_CASE("a backup reads all ordinary buckets in one pass") {
  ManyBuckets world;
  REQUIRE(world.create().has_value());
  CHECK(world.single_reads == 0);
  CHECK(world.source.keys_read == ManyBuckets::keys);
  CHECK(world.restores());
}

TEST_CASE("a repeated pass stores no new chunks, and a small bucket has one segment") {
  ManyBuckets world;
  world.add_strong_bucket();
  REQUIRE(world.create().has_value());
  const auto second = world.create();
  REQUIRE(second.has_value());
  CHECK(second->chunks_written == 0);
  const auto manifest = world.repository().read_manifest(manifest_name(second->summary.id));
  REQUIRE(manifest.has_value());
  for (const BucketBackup& bucket : manifest->buckets) {
    CAPTURE(bucket.info.name);
    const bool large = bucket.info.name == "large" || bucket.info.name.starts_with("b");
    CHECK(bucket.segments.size() == (large ? segments_per_bucket : 1));
  }
}

TEST_CASE("only the bucket that is truncated during a pass is read again") {
  ManyBuckets world;
  world.environment.fault = [&world](const std::string&) {
    if (world.source.keys_read > 400 && world.source.buckets["b7"].generation == 1) {
      world.source.buckets["b7"] = {{}, "", 2};
      world.source.fill("b7", 5, "after");
    }
    return Status();
  };
  REQUIRE(world.create().has_value());
  CHECK(world.source.keys_read <= ManyBuckets::keys + 5);
  CHECK(world.restores());
}

TEST_CASE("a backup of several buckets can be resumed after any page") {
  for (std::size_t keys = 0; keys < ManyBuckets::keys; keys += 97) {
    CAPTURE(keys);
    ManyBuckets world;
    world.environment.fault = [&](const std::string& step) -> Status {
      if (step != "scan" || world.source.keys_read < keys) return {};
      return Error{ErrorCode::io, "injected"};
    };
    REQUIRE(!world.create());
    world.heal();
    REQUIRE(world.create(true).has_value());
    CHECK(world.restores());
  }
}

TEST_CASE("a backup is complete whatever its buffer holds") {
  for (const std::size_t buffer_bytes : {0U, 300U, 3000U}) {
    CAPTURE(buffer_bytes);
    ManyBuckets world;
    for (const char* const value : {"first", "second"}) {
      world.source.put("b3", "key9", value);
      Repository repository = world.repository();
      const CreateOptions options{
          .workers = 1, .small_bucket_keys = 10, .buffer_bytes = buffer_bytes};
      REQUIRE(create_backup(world.source, repository, options).has_value());
    }
    CHECK(world.restores());
  }
}

TEST_CASE("a pass stores its largest chunk early when its buffer is full") {
  BackupWorld world;
  Repository repository = world.repository();
  REQUIRE(repository.lock().acquire(LockMode::shared).has_value());
  PassWriter writer({{}, 2, {}, 1000},
                    [&](std::size_t) { return SegmentWriter(repository, {}, {}, nullptr); });
  const auto record = [](std::size_t size) {
    std::string encoded;
    append_record(encoded, {"key", {{"", "", 0, std::string(size, 'v')}}});
    return encoded;
  };
  REQUIRE(writer.add(0, record(800)).has_value());
  CHECK(world.store.names("chunks/").empty());
  REQUIRE(writer.add(1, record(300)).has_value());
  CHECK(world.store.names("chunks/").size() == 1);
  CHECK(std::holds_alternative<WrittenSegment>(*writer.finish(0)));
  CHECK(std::holds_alternative<RangeRecords>(*writer.finish(1)));
}

TEST_CASE("a few buckets that lack a finished range are read by themselves") {
  std::vector<BucketBackup> buckets(40);
  for (std::size_t i = 2; i < buckets.size(); ++i) buckets[i].segments = {{segment_range(0)}};
  const std::vector<Pass> passes = plan_passes(buckets, {100, true});
  REQUIRE(passes.size() == 2 + 15);
  CHECK(passes[1].buckets == std::vector<std::size_t>{1});
  CHECK(passes[1].range == segment_range(0));
  CHECK(passes[2].buckets.size() == 40);
  CHECK(plan_passes(std::vector<BucketBackup>(40), {20, true}).size() == 2 * 16);
}

TEST_CASE("a resumed restore compares large buckets in one pass") {
  ManyBuckets world;
  world.sizes = {};
  world.source.page_keys = world.target.page_keys = 5000;
  for (const char* const name : {"b0", "b1", "b2"}) world.source.fill(name, 12'000, name);
  REQUIRE(world.create().has_value());
  world.environment.fault = [](const std::string& step) -> Status {
    return step == "write large" ? Error{ErrorCode::io, "injected"} : Status();
  };
  REQUIRE(!world.restore());
  world.count_single_reads();
  SECTION("unchanged") {
    const auto resumed = world.restore();
    REQUIRE(resumed.has_value());
    CHECK(resumed->resumed);
    CHECK(world.single_reads == 0);
    CHECK(world.target.contents() == world.source.contents());
  }
  SECTION("changed") {
    world.target.put("b1", "key5", "changed");
    CHECK(world.restore().error().code == ErrorCode::exists);
  }
}

TEST_CASE("a list of buckets must ascend, and a page of several buckets keeps its parts") {
  using List = std::vector<BucketGeneration>;
  CHECK(encode_bucket_list(List{{"a", 1}, {"b", 2}}) == "\2\1a\1\1b\2");
  for (const List& list : {List(), List{{"b", 1}, {"a", 1}}, List{{"a", 1}, {"a", 2}}})
    CHECK(!decode_bucket_list(encode_bucket_list(list)));
  RecordPage page;
  page.buckets = {{3, true, ""}, {1, false, "records"}};
  const Result<RecordPage> decoded = decode_record_page(encode_record_page(page));
  REQUIRE(decoded.has_value());
  REQUIRE(decoded->buckets.size() == 2);
  CHECK((decoded->buckets[0].index == 3 && decoded->buckets[0].dropped));
  CHECK(decoded->buckets[1].records == "records");
}

}  // namespace
}  // namespace ouro::backup::passes_test
