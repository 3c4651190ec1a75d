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
  Manifest manifest{
      {"id", 7, 1, 2}, 6, "{}", {{{"b", true, true, 3, "{}"}, {{{0, 9}, 4, 5, {sha256("x")}}}}}};
  const std::string object = seal_manifest(manifest, &key, random);
  const auto opened = open_manifest(*check_object(object, ObjectKind::manifest), &key);
  REQUIRE(opened.has_value());
  CHECK(opened->buckets.at(0).segments.at(0).chunks == std::vector{sha256("x")});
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
