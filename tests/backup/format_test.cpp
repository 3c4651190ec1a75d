#include "backup/format/patch.hpp"
#include "backup/operations/restore_plan.hpp"
#include "backup/store/directory_store.hpp"
#include "base/coding.hpp"
#include "tests/backup/fakes.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/temporary_directory.hpp"

namespace ouro::backup::format_test {
namespace {

/// Gives a modified object a right checksum again.
std::string with_checksum(std::string object) {
  object.resize(object.size() - 8);
  put_fixed(object, hash64(object));
  return object;
}

TEST_CASE("every changed byte of a manifest is detected, with a key even under a new checksum") {
  SeededRandom random(1);
  const MasterKey key(SecretKey::generate(random));
  const Chunk chunk{sha256("x"), {sha256("y"), sha256("z")}, {1, 2, 3}};
  Manifest manifest{
      {"id", 7, 1, 2}, 6, "{}", {{{"b", true, true, 3, "{}"}, {{{0, 9}, 4, 5, {chunk}}}}}};
  manifest.summary.founding = 8;
  count_totals(manifest);
  const std::string object = seal_manifest(manifest, &key, random);
  const auto opened = open_manifest(*check_object(object, ObjectKind::manifest), &key);
  REQUIRE(opened.has_value());
  CHECK(opened->buckets.at(0).segments.at(0).chunks == std::vector{chunk});
  CHECK(opened->summary.founding == 8);
  CHECK(opened->era == 6);
  CHECK(opened->buckets.at(0).info.strong);
  CHECK(seal_manifest(manifest, &key, random) != object);  // each has its own salt
  for (std::size_t at = 0; at < object.size(); ++at) {
    CAPTURE(at);
    std::string changed = object;
    changed[at] ^= 4;
    REQUIRE(!check_object(changed, ObjectKind::manifest));
    changed = with_checksum(changed);
    const auto envelope = check_object(changed, ObjectKind::manifest);
    if (envelope) static_cast<void>(read_index(*envelope));  // needs no key, and must not crash
    REQUIRE((changed == object || !envelope || !open_manifest(*envelope, &key)));
  }
}

TEST_CASE("an object of a later version is unsupported, not damaged") {
  SeededRandom random(1);
  std::string object = seal_object({ObjectKind::chunk, {}, "x"}, nullptr, random);
  object[8] = 2;
  CHECK(check_object(with_checksum(object), ObjectKind::chunk).error().code ==
        ErrorCode::unsupported);
}

TEST_CASE("a manifest beyond a limit is rejected") {
  SeededRandom random(1);
  Manifest manifest{{"id", 7}, 0, "{}", {{{"a"}}, {{"b"}}}};
  count_totals(manifest);
  const auto is_read = [&] {
    const std::string object = seal_manifest(manifest, nullptr, random);
    return open_manifest(*check_object(object, ObjectKind::manifest), nullptr).has_value();
  };
  REQUIRE(is_read());
  BucketBackup& bucket = manifest.buckets.back();
  SECTION("more buckets than its summary") { manifest.summary.buckets = 1; }
  SECTION("a bucket twice") { bucket.info.name = "a"; }
  SECTION("name") { bucket.info.name.assign(256, 'b'); }
  SECTION("properties") { bucket.info.properties.assign(manifest_properties_max + 1, '['); }
  SECTION("segments") { bucket.segments.resize(segments_per_bucket + 1); }
  SECTION("missed nodes") { manifest.summary.missed.resize(65'537); }
  SECTION("patches") {
    manifest.summary.founding = 1;
    bucket.segments = {
        {{}, 1, 1, {{Sha256Digest(), std::vector<Sha256Digest>(chunk_patches_max + 1)}}}};
  }
  CHECK(!is_read());
}

TEST_CASE("a manifest that claims more buckets than it can have is rejected by its open part") {
  SeededRandom random(1);
  Manifest manifest;
  manifest.summary.buckets = 100'001;
  const std::string object = seal_manifest(manifest, nullptr, random);
  CHECK(read_index(*check_object(object, ObjectKind::manifest)).error().code ==
        ErrorCode::corruption);
}

TEST_CASE("content beyond the reader's bound is not decompressed") {
  SeededRandom random(1);
  const std::string object = seal_object({ObjectKind::chunk, {}, "12345"}, nullptr, random);
  const Envelope envelope = *check_object(object, ObjectKind::chunk);
  CHECK(open_object(envelope, nullptr, 5).has_value());
  CHECK(open_object(envelope, nullptr, 4).error().code == ErrorCode::corruption);
}

TEST_CASE("a patch reproduces records in any order, and fits no other records") {
  const auto records_of = [](std::string_view keys) {
    std::string records;
    for (const char& key : keys) append_record(records, {{&key, 1}, {{"", "", 0, "some value"}}});
    return records;
  };
  const std::string earlier = records_of("abcdefgh");
  for (const char* const keys : {"", "abcdefgh", "xabcefyhz", "hgfedcba", "aabb", "h"}) {
    CAPTURE(keys);
    CHECK(*apply_patch(earlier, make_patch(earlier, records_of(keys))) == records_of(keys));
  }
  const std::string patch = make_patch(earlier, records_of("acx"));
  CHECK(patch.substr(8) == std::string("\0\x11\0\x11\x11\x11", 6) + records_of("x"));
  CHECK(apply_patch(records_of("bacdefgh"), patch).error().code == ErrorCode::corruption);
  for (std::size_t size = 0; size < patch.size(); ++size)
    CHECK(!apply_patch(earlier, std::string_view(patch).substr(0, size)));
}

TEST_CASE("records have the documented encoding, and a truncated one is rejected") {
  std::string records;
  append_record(records, {"k", {{"t", "m", 5, "v"}}});
  CHECK(records == "\1k\1\1t\1m\5\1v");
  for (std::size_t size = 1; size < records.size(); ++size)
    CHECK(!split_batches(std::string_view(records).substr(0, size)));
  std::string many;
  for (std::size_t i = 0; i <= restore_records_max; ++i) many += records;
  CHECK(split_batches(many)->size() == 2);
  CHECK(split_batches(many)->back() == records);
}

TEST_CASE("a directory stores, lists and removes objects") {
  const TemporaryDirectory directory;
  DirectoryStore store(directory / "new/backups");
  FakeEnvironment environment;
  CHECK(list_all(store, environment, "chunks/")->empty());
  for (const char* const name : {"chunks/aa/1", "chunks/bb/2", "chunks/3", "manifests/4"})
    REQUIRE(store.put(name, name).has_value());
  CHECK(*store.get("chunks/bb/2") == "chunks/bb/2");
  CHECK(list_all(store, environment, "chunks/")->size() == 3);
  CHECK(store.remove("chunks/aa/1").has_value());
  CHECK(store.remove("chunks/aa/1").has_value());
  CHECK(store.get("chunks/aa/1").error().code == ErrorCode::not_found);
}

}  // namespace
}  // namespace ouro::backup::format_test
