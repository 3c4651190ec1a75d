// The bound, the retention and the rows of the archive of idempotency records.
#include "kv/storage/request_archive.hpp"

#include "kv/transfer/archive_chunk.hpp"
#include "kv/wire/archive_wire.hpp"
#include "tests/kv/transfer_steps.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::kv::request_archive_test {
namespace {

constexpr std::uint32_t written = 1'700'000'000;

std::uint64_t after(std::uint32_t seconds) { return std::uint64_t{written + seconds} * 1'000'000; }

std::string busy_key(ring::Token token = 0, std::string_view bucket = "b") {
  return data_key({token, bucket, 0, "k"});
}

ArchiveRetention in_all_arcs(const Retention& retention) {
  return {retention.now, [retention](ring::Token) { return retention.synced; }};
}

/// Has room for 8 records.
struct SmallArchive {
  SmallArchive() { REQUIRE(archive.load(hosts.a().db(), 8 * RequestArchive::record_bytes)); }

  void add(std::uint64_t first, std::uint64_t last, bool opaque, const Retention& retention,
           ring::Token token = 0, std::string_view bucket = "b") {
    std::vector<ArchivedRequest> records;
    const auto time = static_cast<std::uint32_t>(retention.now / 1'000'000);
    for (std::uint64_t key = first; key <= last; ++key)
      records.push_back({{key, 1}, {{NodeId(1), 1}, key}, time, opaque});
    engine::Batch batch;
    archive.add(busy_key(token, bucket), records, retention.now, batch);
    const auto committed = hosts.a().db().commit_sync(std::move(batch), engine::Durability::disk);
    REQUIRE(committed);
  }

  /// Also checks that a restart would not change the result.
  bool has(std::uint64_t key) {
    RequestArchive restarted;
    REQUIRE(restarted.load(hosts.a().db(), 0));
    CHECK((restarted.find(busy_key(), key) == archive.find(busy_key(), key)));
    CHECK_FALSE(archive.find("another key", key).has_value());
    return archive.find(busy_key(), key).has_value();
  }

  ArchivePressure pressure(const Retention& retention) const {
    return archive.pressure(in_all_arcs(retention), retention.synced);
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
  t.archive.trim(t.hosts.a().db(), in_all_arcs(synced));
  t.add(4, 4, true, synced);
  CHECK((!t.has(1) && !t.has(2) && t.has(3)));
}

TEST_CASE("a full archive has warned, and drops the keys of the window last", "[archive]") {
  SmallArchive t;
  const Retention now{after(0)};
  t.add(1, 5, true, now);
  CHECK_FALSE(t.pressure(now).unsynced);
  t.add(6, 7, false, now);
  CHECK((t.pressure(now).unsynced && !t.pressure(now).retries));
  t.add(8, 10, true, now);
  CHECK((t.has(1) && !t.has(6) && !t.has(7) && t.pressure(now).retries));
  t.add(11, 11, true, now);
  CHECK((!t.has(1) && t.has(2) && t.has(11)));
  const Retention later{after(700), after(1)};
  CHECK((!t.pressure(later).unsynced && !t.pressure(later).retries));
  t.archive.note_long_history(after(2));
  CHECK(t.pressure(later).unsynced);
}

TEST_CASE("a full archive evicts from the bucket that fills it", "[archive]") {
  const bool opaque = GENERATE(false, true);
  SmallArchive t;
  t.add(1, 3, opaque, {after(0)});
  t.add(4, 30, true, {after(1)}, 0, "flood");
  CHECK(t.pressure({after(1)}).retries);
  t.add(31, 31, opaque, {after(2)});
  CHECK((t.has(1) && t.has(2) && t.has(3) && t.has(31)));
  CHECK_FALSE(t.archive.find(busy_key(0, "flood"), 26).has_value());
  CHECK(t.archive.find(busy_key(0, "flood"), 27).has_value());
  t.archive.trim(t.hosts.a().db(), in_all_arcs({after(5000), after(4000)}));
  CHECK(t.archive.empty());
}

TEST_CASE("a bucket is crowded before its records of the window are dropped", "[archive]") {
  SmallArchive t;
  t.add(1, 7, true, {after(0)});
  CHECK_FALSE(t.archive.is_crowded("b", after(1)));
  t.add(8, 8, false, {after(0)});
  CHECK_FALSE(t.archive.is_crowded("b", after(1)));  // that record can go
  t.add(9, 9, true, {after(0)});
  CHECK((t.archive.is_crowded("b", after(1)) && t.has(1)));
  CHECK_FALSE(t.archive.is_crowded("other", after(1)));
  CHECK_FALSE(t.archive.is_crowded("b", after(2 * retry_window_seconds)));
}

TEST_CASE("an arc that is not synced keeps only its own archived records", "[archive]") {
  constexpr ring::Token waiting = ~ring::Token{0};
  SmallArchive t;
  t.add(1, 1, true, {after(0)}, waiting);
  t.add(2, 3, true, {after(1)});
  t.archive.trim(t.hosts.a().db(),
                 {after(5000), [](ring::Token token) { return token == 0 ? after(4000) : 0; }});
  t.add(4, 4, true, {after(5000)});
  CHECK(t.archive.find(busy_key(waiting), 1).has_value());
  CHECK((!t.has(2) && !t.has(3) && t.has(4)));
}

TEST_CASE("a gap keeps the records of its key until its latest version is removed", "[archive]") {
  SmallArchive t;
  engine::Db& db = t.hosts.a().db();
  ArchiveGaps& gaps = t.archive.gaps();
  const auto add_gap = [&] {
    engine::Batch batch;
    gaps.add(busy_key(), batch);
    const auto committed = db.commit_sync(std::move(batch), engine::Durability::disk);
    REQUIRE(committed);
    return gaps.next("").value();
  };
  t.add(1, 1, true, {after(0)});
  const ArchiveGap first = add_gap(), second = add_gap();
  ArchiveGaps restarted;
  REQUIRE(restarted.load(db));
  CHECK((restarted.has_position(0) && !restarted.has_position(1)));
  for (const ArchiveGap& gap : {first, second}) {
    CHECK_FALSE(t.archive.empty());
    REQUIRE(gaps.remove(db, gap));
    t.archive.trim(db, in_all_arcs({after(5000), after(4000)}));
  }
  CHECK(t.archive.empty());
}

TEST_CASE("a lookup in an archive has a bounded number of IDs", "[archive]") {
  ArchiveQuery query{std::vector<std::uint64_t>(ArchiveQuery::ids_max, 7)};
  const Result<ArchiveQuery> decoded = decode<ArchiveQuery>(encode(query));
  CHECK((decoded && decoded->ids == query.ids));
  query.ids.push_back(7);
  CHECK_FALSE(decode<ArchiveQuery>(encode(query)).has_value());
}

TEST_CASE("old records of another replica do not displace those of the window", "[archive]") {
  SmallArchive t;
  t.add(1, 8, true, {after(5000)});
  const std::vector<ArchiveRow> old{
      {{0, written, 1}, "b", 0, {{9, 1}, {{NodeId(1), 1}, 9}, written, true}}};
  engine::Batch batch;
  t.archive.adopt(old, after(5000), batch);
  CHECK(t.has(1));
}

TEST_CASE("a chunk of the archive must advance and stay in its arc", "[archive]") {
  const ArchiveRow row{{0, written, 1}, "b", 0, {{9, 1}, {{NodeId(1), 1}, 9}, written, true}};
  const std::string value = encode_archive_value(row);
  const Chunk chunk{{{encode_archive_key(row.key), {}, value.size()}}, "qz", SharedBytes(value)};
  CHECK(archive_rows_of(chunk, {0, 3, 4}, "").has_value());
  CHECK_FALSE(archive_rows_of(chunk, {3, 3, 4}, "").has_value());
  CHECK_FALSE(archive_rows_of(chunk, {0, 3, 4}, "qz").has_value());
}

}  // namespace
}  // namespace ouro::kv::request_archive_test
