// Backups and restores of clusters with regions.
#include "backup/operations/bucket_regions.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"

namespace ouro::backup::regions_test {
namespace {

using Names = std::vector<std::string>;

constexpr const char* in_both = R"({"n":5,"r":4,"regions":"eu:3,us:2","scope":"global"})";

/// Bucket "large" is in both regions, "west" in us, and the others in eu.
struct RegionWorld : BackupWorld {
  RegionWorld() {
    source.regions = target.regions = {{"eu", 3, 0}, {"us", 3, 0}};
    source.buckets["large"].properties = in_both;
    source.buckets["west"].properties = R"({"n":3,"regions":"us:3"})";
    source.fill("west", 4, "w");
  }

  void cut_off_us() {
    source.regions[1].nodes_down = 3;
    source.without_quorum = {"us"};
  }
  Result<CreateReport> create_local() {
    Repository to = repository();
    return create_backup(source, to, {1, false, false, sizes, 10, true});
  }
  std::uint8_t newest_version() {
    const std::string& object = store.objects.at(store.names("manifests/").back()).bytes;
    return check_object(object, ObjectKind::manifest)->version;
  }
};

bool mentions(const std::string& text, const char* part) { return text.contains(part); }

TEST_CASE("a restore gives buckets their regions and scope") {
  RegionWorld world;
  REQUIRE(world.create_local().has_value());
  CHECK(world.newest_version() == 2);
  REQUIRE(world.restore().has_value());
  CHECK(world.target.contents() == world.source.contents());
}

TEST_CASE("a backup fails while a region is unreachable, and suggests the scope local") {
  RegionWorld world;
  world.cut_off_us();
  const Result<CreateReport> report = world.create();
  REQUIRE(!report);
  CHECK(mentions(report.error().message, "region us"));
  CHECK(mentions(report.error().message, "--scope local"));
  CHECK(world.store.names("manifests/").empty());
}

TEST_CASE("a local backup names the missing region, and leaves out the buckets that need it") {
  RegionWorld world;
  world.cut_off_us();
  REQUIRE(world.create_local().has_value());
  CHECK(world.newest_version() == 3);
  CHECK(mentions(world.environment.notices, "bucket west is left out"));
  CHECK_FALSE(mentions(world.environment.notices, "unconfigured"));
  CHECK(world.problems().empty());
  world.target.fill("west", 1, "kept");
  const Result<RestoreReport> report = world.restore(replacing());
  REQUIRE(report.has_value());
  CHECK(report->backup.missed_regions == Names{"us"});
  CHECK(report->buckets == Names{"empty", "large", "small"});
  CHECK(world.target.buckets["large"].records == world.source.buckets["large"].records);
  CHECK(world.target.buckets["west"].records.size() == 1);
}

TEST_CASE("a strong bucket cannot be read without the majority of its replicas") {
  ClusterInfo cluster;
  cluster.regions = {{"eu", 3, 0}, {"us", 3, 3}};
  const auto blocking = [&](const char* layout, bool strong) {
    const std::string properties = std::string(R"({"regions":")") + layout + "\"}";
    return blocking_regions({"b", true, strong, 1, properties}, cluster);
  };
  CHECK(blocking("eu:1,us:2", true) == Names{"us"});
  CHECK(blocking("eu:2,us:1", true).empty());
  CHECK(blocking("eu:1,us:2", false).empty());
  std::swap(cluster.regions[0], cluster.regions[1]);
  CHECK(blocking("", false) == Names{"us"});
}

TEST_CASE("a local backup without the first region says that it lacks the unconfigured buckets") {
  RegionWorld world;
  world.source.regions[0].nodes_down = 3;
  world.source.without_quorum = {"eu"};
  REQUIRE(world.create_local().has_value());
  CHECK(mentions(world.environment.notices, "all unconfigured buckets are left out"));
}

TEST_CASE("a backup that lacks a region does not displace a complete one") {
  RegionWorld world;
  const Result<CreateReport> complete = world.create();
  REQUIRE(complete.has_value());
  world.cut_off_us();
  const Result<CreateReport> older = world.create_local();
  REQUIRE(older.has_value());
  REQUIRE(world.create_local().has_value());
  const Result<PruneReport> pruned = world.prune(1);
  REQUIRE(pruned.has_value());
  CHECK(pruned->deleted == Names{older->summary.id});
  world.target.fill("large", 1, "kept");
  const Result<RestoreReport> report = world.restore(replacing());
  REQUIRE(!report);
  CHECK(mentions(report.error().message, complete->summary.id.c_str()));
}

TEST_CASE("a restore changes nothing if a region is absent or unreachable") {
  RegionWorld world;
  REQUIRE(world.create().has_value());
  const char* advice = "--first-region";
  SECTION("no regions") { world.target.regions.clear(); }
  SECTION("other regions") { world.target.regions[1].name = "ap"; }
  SECTION("a region without data") { world.target.regions[1].nodes = 0; }
  SECTION("an unreachable region") {
    world.target.regions[1].nodes_down = 3;
    advice = "0 of 3 nodes of region us are up";
  }
  const Result<RestoreReport> report = world.restore();
  REQUIRE(!report);
  CHECK(mentions(report.error().message, advice));
  CHECK(world.target.contents().empty());
  CHECK(world.store.names("restores/").empty());
}

TEST_CASE("a restore can store buckets in the first region instead") {
  RegionWorld world;
  world.source.buckets["east"].properties = R"({"n":2,"regions":"eu:2"})";
  world.source.buckets["ledger"] = {
      {}, R"({"conflict":"strong","home":"us","n":3,"regions":"eu:1,us:2"})", 1, 7};
  REQUIRE(world.create().has_value());
  world.target.regions.pop_back();
  RestoreOptions options;
  options.first_region = true;
  REQUIRE(world.restore(options).has_value());
  CHECK(world.target.buckets["large"].properties == R"({"n":3,"r":2})");
  CHECK(world.target.buckets["ledger"].properties == R"({"conflict":"strong","n":3})");
  CHECK(world.target.buckets["east"].properties == R"({"n":2,"regions":"eu:2"})");
  CHECK(world.target.buckets["west"].records == world.source.buckets["west"].records);
}

TEST_CASE("a page of records has version 2 only if it names regions") {
  RecordPage page{"next", 7, {"n4"}, "records"};
  CHECK(encode_record_page(page).front() == 1);
  page.missed_regions = {"ap", "us"};
  const Result<RecordPage> decoded = decode_record_page(encode_record_page(page));
  REQUIRE(decoded.has_value());
  CHECK(decoded->missed_regions == page.missed_regions);
  CHECK(decoded->missed == page.missed);
  CHECK(decoded->records == "records");
}

TEST_CASE("a strong bucket with an even n is restored with one more replica") {
  RegionWorld world;
  world.source.buckets["bank"] = {{}, R"({"conflict":"strong","n":4,"regions":"eu:2,us:2"})", 1, 7};
  world.source.buckets["homed"] = {
      {}, R"({"conflict":"strong","home":"us","n":2,"regions":"eu:1,us:1"})", 1, 8};
  REQUIRE(world.create().has_value());
  REQUIRE(world.restore().has_value());
  CHECK(world.target.buckets["bank"].properties ==
        R"({"conflict":"strong","regions":"eu:3,us:2"})");
  CHECK(mentions(world.target.buckets["homed"].properties, "eu:1,us:2"));
  CHECK(mentions(world.environment.notices, "bank gets regions=eu:3,us:2"));
}

TEST_CASE("a restore drops no bucket that the cluster would not configure") {
  RegionWorld world;
  REQUIRE(world.create().has_value());
  world.target.fill("west", 1, "kept");
  world.target.configured_max = 0;
  RestoreOptions options = replacing();
  options.buckets = {"west"};
  const Result<RestoreReport> report = world.restore(options);
  REQUIRE(!report);
  CHECK(mentions(report.error().message, "the limit; nothing was changed"));
  CHECK(world.target.buckets["west"].records.size() == 1);
  // One that keeps its properties needs neither room nor the first region.
  world.target.regions[0].nodes_down = 3;
  world.target.buckets["west"].properties = world.source.buckets["west"].properties;
  CHECK(world.restore(options).has_value());
}

TEST_CASE("a backup that lacks a region does not displace one that has it") {
  RegionWorld world;
  world.source.regions[0].nodes_down = 3;
  world.source.without_quorum = {"eu"};
  REQUIRE(world.create_local().has_value());
  world.source.regions[0].nodes_down = 0;
  world.cut_off_us();
  REQUIRE(world.create_local().has_value());
  const Result<PruneReport> pruned = world.prune(1);
  REQUIRE(pruned.has_value());
  CHECK(pruned->deleted.empty());
}

}  // namespace
}  // namespace ouro::backup::regions_test
