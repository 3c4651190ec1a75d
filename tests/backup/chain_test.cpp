// Backups that store changes against earlier ones.
#include "backup/operations/segment_writer.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::chain_test {
namespace {

/// One bucket of 1,000 keys whose values do not compress, in chunks of about 50 keys.
struct ChainWorld : BackupWorld {
  explicit ChainWorld(bool strong = false) {
    sizes = {2000, 9000, 30'000, 0};
    source.page_keys = target.page_keys = 100;
    source.buckets.clear();
    if (strong) source.buckets["b"] = {{}, R"({"conflict":"strong"})", 1, source.era = 7};
    for (int i = 0; i < 1000; ++i) change(i);
  }

  void change(std::uint64_t key) {
    std::string value;
    while (value.size() < 200) put_fixed(value, environment.next());
    source.put("b", "key" + std::to_string(key), value);
  }
  void change_some(int count) {
    for (int i = 0; i < count; ++i) change(environment.below(1000));
  }
  /// The chunks of the newest backup.
  std::vector<Chunk> chunks() {
    const auto manifest = repository().read_manifest(store.names("manifests/").back());
    std::vector<Chunk> all;
    for (const Segment& segment : manifest->buckets.at(0).segments)
      all.insert(all.end(), segment.chunks.begin(), segment.chunks.end());
    return all;
  }
  std::size_t longest_chain() {
    std::size_t longest = 0;
    for (const Chunk& chunk : chunks()) longest = std::max(longest, chunk.patches.size());
    return longest;
  }
  bool is_restored() {
    return restore(replacing()).has_value() && target.contents() == source.contents();
  }
};

TEST_CASE("a strong key whose expiry time only jitters is not saved again") {
  constexpr WallTime expires = 4'000'000'000'000'000, step = strong_expiry_tolerance * 2 / 3;
  for (const bool strong : {true, false}) {
    CAPTURE(strong);
    ChainWorld world(strong);
    const auto set_expiry = [&world](WallTime time) {
      for (int i = 0; i < 1000; ++i) world.source.put("b", "key" + std::to_string(i), "v", time);
    };
    set_expiry(expires);
    REQUIRE(world.create().has_value());
    for (const WallTime time : {expires - step, expires + step}) {
      set_expiry(time);
      CHECK((world.create()->bytes_written == 0) == strong);
    }
    // Small differences do not add up: each is measured from the time that is stored.
    set_expiry(expires + 2 * step);
    CHECK(world.create()->bytes_written > 0);
    CHECK(world.is_restored());
    world.source.put("b", "key1", "changed", expires + 2 * step + 1);
    world.source.put("b", "key2", "v");
    CHECK(world.create()->bytes_written > 0);
    CHECK(world.is_restored());
  }
}

TEST_CASE("after 1 % of the keys change, a backup writes at most 5 % of the first") {
  for (const bool encrypted : {false, true}) {
    ChainWorld world(encrypted);
    const Keyring keys = *Keyring::parse(generate_key_file(world.environment));
    if (encrypted) world.keys = &keys;
    const std::uint64_t first = world.create()->bytes_written;
    for (int round = 0; round < 3; ++round) {
      world.change_some(6);
      for (int i = 0; i < 2; ++i) {
        world.change(1000 + 2 * round + i);
        // The first keys of a chunk are those by which it is recognized.
        world.source.buckets["b"].records.erase(world.chunks().at(3 * round + i).anchors.front());
      }
      CHECK(world.create()->bytes_written <= first / 20);
    }
    CHECK(world.create()->bytes_written == 0);
    CHECK(world.is_restored());
  }
}

TEST_CASE("a chain is merged when it is full, and rebased when it has grown large") {
  ChainWorld world(true);
  world.sizes.patches = 2;
  REQUIRE(world.create().has_value());
  const std::vector<Chunk> first = world.chunks();
  for (const std::size_t length : {1U, 2U, 1U, 2U}) {
    world.change(0);
    CHECK(world.create()->bytes_written < 400);
    CHECK(world.longest_chain() == length);
  }
  for (int round = 0; round < 8; ++round) {
    world.change_some(150);
    const auto created = world.create();
    CHECK(world.longest_chain() <= 2);
    REQUIRE(world.prune(1).has_value());
    std::uint64_t stored = 0;
    for (const Chunk& chunk : world.chunks())
      stored += world.repository().read_chain(chunk, nullptr)->stored;
    CHECK(stored <= created->summary.bytes * 3 / 2);
  }
  for (const Chunk& chunk : first) CHECK(!world.store.objects.contains(chunk_name(chunk.id)));
  CHECK(world.is_restored());
}

TEST_CASE("chunks are found again after a long run of keys is deleted or added") {
  ChainWorld world(true);
  const std::uint64_t first = world.create()->bytes_written;
  auto& records = world.source.buckets["b"].records;
  const auto before = records;
  records.erase(std::next(records.begin(), 100), std::next(records.begin(), 600));
  CHECK(world.create()->bytes_written < first / 5);
  CHECK(world.is_restored());
  records = before;
  CHECK(world.create()->bytes_written < first * 2 / 3);
  for (const Chunk& chunk : world.chunks())
    CHECK(world.repository().read_chain(chunk, nullptr)->records.size() <= 2 * world.sizes.max);
  CHECK(world.is_restored());
}

TEST_CASE("a backup does not depend on an earlier object that it cannot read") {
  for (const std::string fault : {"corrupt", "missing", "archived"}) {
    for (const std::string victim : {"base", "patch", "manifest"}) {
      CAPTURE(fault, victim);
      ChainWorld world(true);
      REQUIRE(world.create().has_value());
      world.change(0);
      REQUIRE(world.create().has_value());
      std::string name = world.store.names("manifests/").back();
      for (const Chunk& chunk : world.chunks())
        if (!chunk.patches.empty() && victim != "manifest")
          name = chunk_name(victim == "base" ? chunk.id : chunk.patches.front());
      if (fault == "corrupt") world.store.objects[name].bytes[20] ^= 1;
      if (fault == "missing") world.store.objects.erase(name);
      if (fault != "archived" && victim != "manifest") CHECK(world.problems().contains(name));
      bool archived = fault == "archived";
      world.environment.fault = [&](const std::string& step) -> Status {
        if (step == "put " + name) archived = false;
        if (archived && step == "get " + name) return Error{ErrorCode::denied, "archived"};
        return {};
      };
      world.change(1);
      const auto created = world.create();
      REQUIRE(created.has_value());
      CHECK(world.restore().has_value());
      CHECK(world.target.contents() == world.source.contents());
    }
  }
}

TEST_CASE("a backup with another key shares nothing with the earlier one") {
  ChainWorld world;
  REQUIRE(world.create().has_value());
  const Keyring keys = *Keyring::parse(generate_key_file(world.environment));
  world.keys = &keys;
  CHECK(world.create()->chunks_reused == 0);
  CHECK(world.is_restored());
}

TEST_CASE("a backup neither resumes nor finishes across a rebuild of its cluster") {
  BackupWorld world;
  world.environment.fault = [&world](const std::string&) {
    if (world.source.keys_read > 50 && world.source.founding == 1000) world.source.wipe();
    return Status();
  };
  CHECK(world.create().error().code == ErrorCode::stale_epoch);
  world.heal();
  world.source.fill("large", 60, "of the new cluster");
  CHECK(!world.create(true)->resumed);
}

}  // namespace
}  // namespace ouro::backup::chain_test
