// The bound, the retention and the rows of the archive of idempotency records.
#include "kv/storage/request_archive.hpp"

#include "tests/kv/transfer_steps.hpp"

#include <cstdint>
#include <utility>
#include <vector>

namespace ouro::kv::request_archive_test {
namespace {

constexpr std::uint32_t written = 1'700'000'000;

std::uint64_t after(std::uint32_t seconds) { return std::uint64_t{written + seconds} * 1'000'000; }

/// Has room for 8 records.
struct SmallArchive {
  SmallArchive() { REQUIRE(archive.load(hosts.a().db(), 8 * RequestArchive::record_bytes)); }

  void add(std::uint64_t first, std::uint64_t last, bool opaque, const Retention& retention) {
    std::vector<ArchivedRequest> records;
    const auto time = static_cast<std::uint32_t>(retention.now / 1'000'000);
    for (std::uint64_t key = first; key <= last; ++key)
      records.push_back({{key, 1}, {{NodeId(1), 1}, key}, time, opaque});
    engine::Batch batch;
    archive.add("k", records, retention, batch);
    const auto committed = hosts.a().db().commit_sync(std::move(batch), engine::Durability::disk);
    REQUIRE(committed);
  }

  /// Also checks that a restart would not change the result.
  bool has(std::uint64_t key) {
    RequestArchive restarted;
    REQUIRE(restarted.load(hosts.a().db(), 0));
    CHECK((restarted.find("k", key) == archive.find("k", key)));
    CHECK_FALSE(archive.find("another key", key).has_value());
    return archive.find("k", key).has_value();
  }

  Transfer hosts;
  RequestArchive archive;
};

TEST_CASE("an archived record stays for the retry window and until the barrier", "[archive]") {
  SmallArchive t;
  t.add(1, 1, true, {after(0)});
  t.add(2, 2, false, {after(0)});
  t.add(3, 3, true, {after(5000)});
  CHECK((t.has(1) && t.has(2)));
  const Retention synced{after(5000 + retry_window_seconds), after(5100)};
  t.archive.trim(t.hosts.a().db(), synced);
  t.add(4, 4, true, synced);
  CHECK((!t.has(1) && !t.has(2) && t.has(3)));
}

TEST_CASE("a full archive has warned, and drops the keys of the window last", "[archive]") {
  SmallArchive t;
  const Retention now{after(0)};
  t.add(1, 5, true, now);
  CHECK_FALSE(t.archive.pressure(now).unsynced);
  t.add(6, 7, false, now);
  CHECK((t.archive.pressure(now).unsynced && !t.archive.pressure(now).retries));
  t.add(8, 10, true, now);
  CHECK((t.has(1) && !t.has(6) && !t.has(7) && t.archive.pressure(now).retries));
  t.add(11, 11, true, now);
  CHECK((!t.has(1) && t.has(2) && t.has(11)));
  const Retention later{after(700), after(1)};
  CHECK((!t.archive.pressure(later).unsynced && !t.archive.pressure(later).retries));
  t.archive.note_long_history(after(2));
  CHECK(t.archive.pressure(later).unsynced);
}

}  // namespace
}  // namespace ouro::kv::request_archive_test
