#include "security/audit_log.hpp"

#include "sim/file_system.hpp"
#include "sim/lane.hpp"
#include "tests/support/catch.hpp"

#include <optional>
#include <string>
#include <vector>

namespace ouro::security::audit_log_test {
namespace {

std::string line(unsigned number) { return "{\"n\":" + std::to_string(10'000 + number) + "}\n"; }

struct AuditDisk {
  sim::FileSystem files;
  sim::QueueLane lane;
  std::optional<AuditLog> log;

  AuditDisk() { restart(); }
  void restart() { log.emplace(files, lane, AuditLog::Options{"/audit", "changes", true}); }
  void write(unsigned from, unsigned to) {
    for (unsigned number = from; number < to; ++number) log->append(line(number), 0);
    lane.run_all();
  }
  std::vector<std::string> names() { return *files.list("/audit"); }
  std::string text() {
    std::string all;
    for (const std::string& name : names()) all += files.bytes("/audit/" + name);
    return all;
  }
};

TEST_CASE("an audit log touches the disk only on its lane, and only once it has a record") {
  AuditDisk disk;
  disk.log->append(line(1), 0);
  CHECK(disk.files.operations() == 0);
  CHECK(disk.log->busy());
  disk.lane.run_all();
  CHECK(disk.text() == line(1));
  CHECK_FALSE(disk.log->busy());
}

TEST_CASE("an audit log keeps the newest whole lines within its size") {
  AuditDisk disk;
  disk.log->set_limit(8000);
  for (unsigned from = 0; from < 5000; from += 1000) {
    disk.write(from, from + 1000);
    CHECK(disk.text().size() <= 8000);
  }
  const std::string text = disk.text();
  CHECK(text.size() > 6000);
  std::string newest;
  for (auto number = static_cast<unsigned>(5000 - text.size() / line(0).size()); number < 5000;
       ++number)
    newest += line(number);
  CHECK(text == newest);
  CHECK(disk.log->written() == 5000);
}

TEST_CASE("a restart continues an audit log in a new file") {
  AuditDisk disk;
  disk.write(0, 1);
  disk.restart();
  disk.write(1, 2);
  const std::vector<std::string> names{"changes-00000001.jsonl", "changes-00000002.jsonl"};
  CHECK(disk.names() == names);
  CHECK(disk.text() == line(0) + line(1));
}

TEST_CASE("records that overflow the queue are dropped, and their number is recorded") {
  AuditDisk disk;
  const auto room = static_cast<unsigned>(AuditLog::Options().queue_bytes_max / line(0).size());
  disk.write(0, room + 7);
  CHECK(disk.log->written() == room);
  CHECK(disk.log->dropped() == 7);
  CHECK(disk.text().ends_with("\"event\":\"dropped\",\"records\":7}\n"));
}

TEST_CASE("a failing disk costs only the records of that time, and no old file") {
  AuditDisk disk;
  disk.write(0, 1);
  disk.files.set_capacity(line(0).size());
  for (unsigned number = 1; number <= 20; ++number) disk.write(number, number + 1);
  CHECK(disk.log->dropped() == 20);
  CHECK_FALSE(disk.log->problem().empty());
  CHECK(disk.names().size() == 2);
  disk.files.set_capacity(1 << 20);
  disk.write(21, 22);
  CHECK(disk.log->problem().empty());
  CHECK(disk.text().starts_with(line(0) + line(21)));
  CHECK(disk.text().ends_with("\"records\":20}\n"));
}

TEST_CASE("a record whose file was taken away begins a file with a new name") {
  AuditDisk disk;
  const std::string first = "/audit/changes-00000001.jsonl";
  disk.write(0, 1);
  SECTION("deleted") { REQUIRE(disk.files.remove(first).has_value()); }
  SECTION("moved") { REQUIRE(disk.files.rename(first, "/archive").has_value()); }
  SECTION("replaced by an empty file") {
    REQUIRE(disk.files.remove(first).has_value());
    REQUIRE(disk.files.create(first).has_value());
  }
  disk.write(1, 2);
  CHECK(disk.names().back() == "changes-00000002.jsonl");
  CHECK(disk.text() == line(1));
  CHECK(disk.log->dropped() == 0);
}

TEST_CASE("a stream gets each record or the count of those that it did not take") {
  AuditDisk disk;
  std::string text;
  Status state;
  AuditLog::Options options{"/audit", "access"};
  options.stream = [&](std::string_view lines) {
    if (state) text += lines;
    return state;
  };
  disk.log.emplace(disk.files, disk.lane, options);
  disk.write(0, 10'000);
  CHECK(text.size() == 10'000 * line(0).size());
  state = Error{ErrorCode::timeout, "stalled"};
  disk.write(0, 3);
  CHECK(disk.log->problem() == "stalled");
  state = {};
  disk.log->retry();
  disk.lane.run_all();
  CHECK(disk.log->problem().empty());
  CHECK(text.ends_with("\"records\":3}\n"));
  CHECK(disk.log->written() == 10'000);
  CHECK(disk.files.operations() == 0);
}

}  // namespace
}  // namespace ouro::security::audit_log_test
