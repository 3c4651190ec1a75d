#include "backup/operations/restore_plan.hpp"
#include "backup/timeline/source_choice.hpp"
#include "runtime/record_parts.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::operations_test {
namespace {

enum class Fault { crash, one_timeout };

/// Fails step number `at`, and after a crash all later ones. Sets `reached` if it gets that far.
void inject(BackupWorld& world, Fault fault, int at, bool& reached) {
  reached = false;
  world.environment.fault = [fault, at, &reached, count = 0](const std::string&) mutable -> Status {
    const bool fails = fault == Fault::crash ? count++ >= at : count++ == at;
    reached = reached || fails;
    if (!fails) return {};
    return Error{fault == Fault::crash ? ErrorCode::closed : ErrorCode::timeout, "injected"};
  };
}

TEST_CASE("a restore reproduces keys and properties, and users only on request") {
  BackupWorld world;
  world.source.access = R"({"users":["ana"]})";
  const auto created = world.create();
  REQUIRE(created.has_value());
  CHECK(created->summary.keys == 63);
  CHECK(created->summary.buckets == 3);
  REQUIRE(world.restore().has_value());
  CHECK(world.target.contents() == world.source.contents());
  CHECK(world.target.access == "{}");

  RestoreOptions options{"1", {"small"}, "copy", true};
  REQUIRE(world.restore(options).has_value());
  CHECK(world.target.buckets["copy"].records == world.source.buckets["small"].records);
  CHECK(world.target.access == world.source.access);
  CHECK(world.store.names("locks/").empty());
  CHECK(world.store.names("restores/").empty());
}

TEST_CASE("the next backup reuses unchanged chunks and rewrites a damaged one") {
  BackupWorld world;
  REQUIRE(world.create().has_value());
  const std::string victim = world.store.names("chunks/").front();
  world.store.objects[victim].bytes[20] ^= 1;
  CHECK(world.problems().contains(victim + " is damaged"));
  const auto second = world.create();
  REQUIRE(second.has_value());
  CHECK(second->chunks_written == 1);
  CHECK(world.problems().empty());

  world.source.fill("large", 1, "another value");
  const auto third = world.create();
  REQUIRE(third.has_value());
  CHECK(third->chunks_written <= 2);
  CHECK(third->chunks_reused >= 14);
}

TEST_CASE("an intact chunk under the name of another is damage") {
  BackupWorld world;
  REQUIRE(world.create().has_value());
  const auto names = world.store.names("chunks/");
  world.store.objects[names.front()] = world.store.objects[names.back()];
  CHECK(world.problems().contains(names.front() + " is damaged"));
  const auto restored = world.restore();
  REQUIRE(restored.has_value());
  CHECK(restored->problems.size() == 1);
  REQUIRE(world.create().has_value());
  CHECK(world.problems().empty());
}

TEST_CASE("a non-empty bucket is replaced only on request, and only by an intact backup") {
  BackupWorld world;
  REQUIRE(world.create().has_value());
  world.target.fill("small", 5, "precious");
  const std::string before = world.target.contents();
  CHECK(world.restore().error().code == ErrorCode::exists);

  const std::string victim = world.store.names("chunks/").back();
  const auto saved = world.store.objects.extract(victim);
  CHECK(world.restore(replacing()).error().code == ErrorCode::corruption);
  CHECK(world.environment.notices.contains(victim + " is missing"));
  CHECK(world.target.contents() == before);

  world.store.objects[victim] = saved.mapped();
  REQUIRE(world.restore(replacing()).has_value());
  CHECK(world.target.contents() == world.source.contents());
}

TEST_CASE("a fault at any step of a backup harms no earlier one, and the backup can be finished") {
  BackupWorld base;
  REQUIRE(base.create().has_value());
  for (const Fault fault : {Fault::crash, Fault::one_timeout}) {
    bool reached = true;
    for (int step = 0; reached; ++step) {
      CAPTURE(step);
      BackupWorld world;
      world.store.objects = base.store.objects;
      world.source.fill("large", 30, "new value");
      inject(world, fault, step, reached);
      const bool finished = world.create().has_value();
      world.heal();
      REQUIRE((finished || fault == Fault::crash));
      REQUIRE(world.problems().empty());
      if (!finished) REQUIRE(world.create(true).has_value());
      REQUIRE(world.restore().has_value());
      REQUIRE(world.target.contents() == world.source.contents());
    }
  }
}

TEST_CASE("a fault at any step of a restore is repaired by repeating the command") {
  BackupWorld base;
  base.add_strong_bucket();
  REQUIRE(base.create().has_value());
  for (const Fault fault : {Fault::crash, Fault::one_timeout}) {
    bool reached = true;
    for (int step = 0; reached; ++step) {
      CAPTURE(step);
      BackupWorld world;
      world.store.objects = base.store.objects;
      world.add_strong_bucket();
      world.target.fill("large", 70, "to be replaced");
      inject(world, fault, step, reached);
      const bool finished = world.restore(replacing()).has_value();
      world.heal();
      REQUIRE((finished || fault == Fault::crash));
      if (!finished) REQUIRE(world.restore(replacing()).has_value());
      REQUIRE(world.target.buckets["ledger"].era > world.source.era);
      REQUIRE(world.target.contents() == world.source.contents());
    }
  }
}

TEST_CASE("large siblings are restored in parts, and no fault duplicates one") {
  const std::string newer(record_part_size_max / 2 + 1, 'n'), older(newer.size(), 'o');
  BackupWorld base;
  base.source.buckets.clear();
  append_record(base.source.buckets["b"].records[hash64("crowded")],
                {"crowded", {{"a/b", "", 0, newer}, {"a/b", "", 0, older}}});
  REQUIRE(base.create().has_value());
  for (const ErrorCode code : {ErrorCode::closed, ErrorCode::timeout}) {
    for (int failing = 0; failing < 4; ++failing) {  // before and after each part
      CAPTURE(failing);
      BackupWorld world;
      world.store.objects = base.store.objects;
      int writes = 0;
      world.environment.fault = [&](const std::string& step) -> Status {
        if (!step.ends_with("write b") || writes++ != failing) return {};
        return Error{code, "injected"};
      };
      const bool finished = world.restore().has_value();
      world.heal();
      REQUIRE(writes > failing);
      if (!finished) REQUIRE(world.restore(replacing()).has_value());
      REQUIRE((world.target.contents() == base.source.contents()));
      REQUIRE(world.target.values_per_write == 1);
    }
  }
}

TEST_CASE("a fault at any step of a prune leaves every remaining backup intact") {
  BackupWorld base;
  for (const char* const value : {"first", "second", "third"}) {
    base.source.fill("large", 20, value);
    REQUIRE(base.create().has_value());
  }
  bool reached = true;
  for (int step = 0; reached; ++step) {
    CAPTURE(step);
    BackupWorld world;
    world.store.objects = base.store.objects;
    inject(world, Fault::crash, step, reached);
    static_cast<void>(world.prune(1));
    world.heal();
    REQUIRE(world.problems().empty());
    REQUIRE(world.prune(1).has_value());
    Repository repository = world.repository();
    REQUIRE(world.store.names("manifests/") == std::vector{base.store.names("manifests/").back()});
    const auto index = repository.read_index(world.store.names("manifests/").front());
    REQUIRE(index->chunks.size() == world.store.names("chunks/").size());
  }
}

TEST_CASE(
    "resumed runs skip finished work, and a restore does not resume into a truncated bucket") {
  BackupWorld world;
  const auto fail_after = [&world](const std::size_t& counter) {
    world.environment.fault = [&counter](const std::string& step) -> Status {
      if (counter < 50 || (step != "scan" && step != "write large")) return {};
      return Error{ErrorCode::io, "injected"};
    };
  };
  fail_after(world.source.keys_read);
  REQUIRE(!world.create());
  world.heal();
  world.source.keys_read = 0;
  CHECK(world.create(true)->resumed);
  CHECK(world.source.keys_read < 45);

  fail_after(world.target.keys_written);
  REQUIRE(!world.restore());
  world.heal();
  SECTION("unchanged") {
    CHECK(world.restore()->resumed);
    CHECK(world.target.keys_written == 63);
    CHECK(world.target.contents() == world.source.contents());
  }
  SECTION("truncated and used") {
    REQUIRE(world.target.drop("large", true).has_value());
    world.target.fill("large", 1, "new");
    CHECK(world.restore().error().code == ErrorCode::exists);
  }
}

TEST_CASE(
    "a bucket that is truncated during its backup is read again, and missed nodes are recorded") {
  BackupWorld world;
  world.source.down = {"n3"};
  world.environment.fault = [&world](const std::string&) {
    MemoryCluster::Bucket& large = world.source.buckets["large"];
    if (world.source.keys_read > 40 && large.generation == 1) {
      large = {{}, large.properties, 2};
      world.source.fill("large", 20, "after");
    }
    return Status();
  };
  const auto created = world.create();
  REQUIRE(created.has_value());
  CHECK(created->summary.keys == 23);
  CHECK(created->summary.missed == std::vector<std::string>{"n3"});
  REQUIRE(world.restore().has_value());
  CHECK(world.target.contents() == world.source.contents());
}

TEST_CASE("a strong bucket is one cut, and is read again if that is lost") {
  for (const int losses : {0, 2, 100}) {
    CAPTURE(losses);
    BackupWorld world;
    world.add_strong_bucket();
    int reads = 0, lost = 0;
    MemoryCluster::Bucket last_cut;
    world.environment.fault = [&](const std::string& step) {
      if (step != "after read ledger") return Status();
      world.source.fill("ledger", 40, "value " + std::to_string(++reads));
      if (world.source.cuts.contains("ledger")) last_cut = world.source.cuts["ledger"];
      if (reads % 3 == 0 && lost++ < losses) world.source.cuts.clear();
      return Status();
    };
    const auto created = world.create();
    world.heal();
    CHECK((world.environment.notices.contains("restarting bucket ledger")) == (losses > 0));
    if (losses == 100) {
      CHECK(created.error().code == ErrorCode::busy);
      CHECK(world.store.names("manifests/").empty());
      continue;
    }
    REQUIRE(created.has_value());
    REQUIRE(world.restore().has_value());
    CHECK(world.target.buckets["ledger"].records == last_cut.records);
    CHECK(world.target.buckets["ledger"].properties == last_cut.properties);
  }
}

TEST_CASE("a restored strong bucket is created anew, in an era above the backup's") {
  BackupWorld world;
  world.add_strong_bucket();
  REQUIRE(world.create().has_value());
  REQUIRE(world.restore({"", {"small"}}).has_value());
  CHECK(world.target.era == 0);

  world.target.fill("ledger", 1, "precious");
  const std::string before = world.target.contents();
  world.environment.fault = [](const std::string& step) {
    return step == "raise era" ? Error{ErrorCode::io, "injected"} : Status();
  };
  CHECK(!world.restore(replacing()));
  CHECK(world.target.contents() == before);
  world.heal();

  for (const std::uint64_t era : {7U + 1024 + 1, 7U + 1024 + 2}) {
    REQUIRE(world.restore(replacing()).has_value());
    CHECK(world.target.buckets["ledger"].era == era);
    CHECK(world.target.contents() == world.source.contents());
  }
}

TEST_CASE("a bucket is not dropped if it cannot be created, and a later failure says that it was") {
  BackupWorld world;
  world.add_strong_bucket();
  REQUIRE(world.create().has_value());
  world.target.fill("ledger", 1, "precious");
  const std::string before = world.target.contents();
  world.target.configured_max = 0;
  CHECK(world.restore(replacing()).error().code == ErrorCode::invalid_argument);
  CHECK(world.target.contents() == before);
  CHECK(world.environment.notices.empty());

  world.target.configured_max = 10;
  world.environment.fault = [](const std::string& step) {
    return step == "after replace ledger" ? Error{ErrorCode::io, "injected"} : Status();
  };
  CHECK(!world.restore(replacing()));
  CHECK(world.environment.notices.contains("keys of bucket ledger were deleted"));
}

TEST_CASE("only a cluster that cannot know the backup's later eras skips some") {
  Manifest manifest{{"id", 1}, 7};
  CHECK(era_to_exceed(manifest, true, {1, 0, 7}) == 0);
  CHECK(era_to_exceed(manifest, true, {1, 0, 6}) == 1031);
  CHECK(era_to_exceed(manifest, true, {2, 0, 9}) == 1031);
  manifest.era = 1'048'000;
  CHECK(era_to_exceed(manifest, true, {2}) == manifest.era);
}

TEST_CASE("prune counts complete backups for each cluster, and deletes only what it understands") {
  BackupWorld world;
  world.target.fill("other", 2, "of the second cluster");
  REQUIRE(world.create_of(world.target).has_value());
  REQUIRE(world.create().has_value());
  const auto intact = world.store.objects;
  world.source.fill("small", 3, "changed");
  REQUIRE(world.create().has_value());
  world.store.objects["chunks/notes.txt"] = {"not ours"};

  SECTION("a backup with a missing chunk does not count") {
    std::erase_if(world.store.objects, [&](const auto& object) {
      return chunk_in_name(object.first) && !intact.contains(object.first);
    });
    CHECK(world.prune(1)->deleted.empty());
  }
  SECTION("an unreadable manifest stops it") {
    world.store.objects[world.store.names("manifests/").front()].bytes.pop_back();
    const std::size_t count = world.store.objects.size();
    CHECK(world.prune(1).error().code == ErrorCode::corruption);
    CHECK(world.store.objects.size() == count);
  }
  SECTION("the other cluster's older backup stays") {
    const auto report = world.prune(1);
    REQUIRE(report->deleted.size() == 1);
    CHECK(sequence_of(report->deleted.front()) == 2);
    CHECK(report->chunks_deleted == 1);
    CHECK(world.problems().empty());
    CHECK(world.store.objects.contains("chunks/notes.txt"));
  }
}

TEST_CASE("an encrypted backup needs its key, except to be pruned") {
  BackupWorld world;
  world.source.encrypts = true;
  CHECK(world.create().error().code == ErrorCode::invalid_argument);
  const Keyring right = *Keyring::parse(generate_key_file(world.environment));
  const Keyring wrong = *Keyring::parse(generate_key_file(world.environment));
  world.keys = &right;
  REQUIRE(world.create().has_value());
  CHECK(world.create()->chunks_written == 0);
  for (const auto& [name, object] : world.store.objects) CHECK(!object.bytes.contains("small"));
  for (const Keyring* const keys : {&wrong, static_cast<const Keyring*>(nullptr)}) {
    world.keys = keys;
    CHECK(world.restore().error().code == ErrorCode::invalid_argument);
  }
  CHECK(world.prune(1)->deleted.size() == 1);
  world.keys = &right;
  REQUIRE(world.restore().has_value());
  CHECK(world.target.contents() == world.source.contents());
}

TEST_CASE("quorums are lowered to the size of the target cluster") {
  const auto fitted = fit_properties({"b", true, false, 1, R"({"n":5,"r":"quorum","w":4})"}, 3);
  CHECK(fitted->final == R"({"n":5,"r":"quorum","w":3})");
  CHECK(fitted->lowered);
}

TEST_CASE("a restore warns if a bucket stops or starts being strong") {
  const BucketInfo strong{"b", true, true, 1, R"({"conflict":"strong"})"};
  const BucketInfo eventual{"b", true, false, 1, "{}"}, unconfigured{"b", false, false, 1, "{}"};
  const auto warnings = [](const BucketInfo& saved, const BucketState& present) {
    return plan_setup(saved, present, {}, false)->warnings;
  };
  for (const BucketInfo& other : {eventual, unconfigured}) {
    CHECK(warnings(other, {strong}).at(0).contains("becomes eventual"));
    CHECK(warnings(strong, {other}).at(0).contains("becomes strong"));
    CHECK(warnings(other, {eventual}).empty());
  }
  CHECK(warnings(strong, {strong}).empty());
  CHECK(warnings(strong, {.info = unconfigured, .empty = true}).empty());
}

TEST_CASE("a limit on shards changes only the buckets above it") {
  std::vector<BucketSetup> setups{
      {"large", R"({"n":3,"shards":64})"}, {"small", R"({"shards":2})"}, {}};
  limit_shards(setups, 8);
  CHECK(setups[0].properties == R"({"n":3,"shards":8})");
  CHECK(setups[0].warnings.size() == 1);
  CHECK(setups[1].properties == R"({"shards":2})");
  CHECK(setups[1].warnings.empty());
  CHECK(setups[2].properties.empty());
}

TEST_CASE("a restore lowers the shards to fit, or keeps the buckets that it could not recreate") {
  const auto with_shards = [](unsigned shards) {
    return R"({"conflict":"strong","shards":)" + std::to_string(shards) + R"(,"value_max":1})";
  };
  BackupWorld world;
  for (const char* const name : {"a", "z"}) {
    world.source.buckets[name] = {{}, with_shards(16), 1, ++world.source.era};
    world.source.fill(name, 3, "saved");
  }
  REQUIRE(world.create().has_value());
  world.target.fill("a", 1, "newer");
  SECTION("an empty bucket makes it plan again under its locks") {}
  SECTION("it plans once") { world.target.fill("z", 1, "newer"); }
  const std::string before = world.target.contents();
  RestoreOptions options = replacing();
  options.buckets = {"a", "z"};

  world.target.shard_room = 1;
  const Result<RestoreReport> refused = world.restore(options);
  REQUIRE(!refused);
  CHECK(refused.error().message.contains("too many shards; nothing was changed"));
  CHECK(world.target.contents() == before);

  world.target.shard_room = 15;
  REQUIRE(world.restore(options).has_value());
  for (const std::string& name : options.buckets) {
    CHECK(world.target.buckets[name].properties == with_shards(4));
    CHECK(world.target.buckets[name].records == world.source.buckets[name].records);
    CHECK(world.environment.notices.contains(name + " gets shards=4"));
  }
  CHECK(!world.environment.notices.contains("shards=8"));
}

TEST_CASE("the default backup is never a guess between clusters") {
  const std::vector<CatalogEntry> catalog{{{"a", 1}}, {{"b", 2}}};
  CHECK(latest_backup(catalog, 1, 9)->id == "a");
  CHECK(latest_backup(catalog, 3, 9).error().code == ErrorCode::invalid_argument);
  CHECK(latest_backup({catalog.front()}, 3, 9)->id == "a");
  CHECK(latest_backup({catalog.front(), {{"c"}, "damaged"}}, 1, 9).error().code ==
        ErrorCode::corruption);
}

}  // namespace
}  // namespace ouro::backup::operations_test
