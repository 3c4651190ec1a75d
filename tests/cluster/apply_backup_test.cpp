// The record of the last successful backup.
#include "tests/cluster/state_fixture.hpp"

#include <string>

namespace ouro::cluster::apply_backup_test {
namespace {

using namespace testing;

RecordBackup backup_to(std::string destination, std::uint64_t finished_us = 20) {
  return {{"id", std::move(destination), 10, finished_us, 3, 4}};
}

TEST_CASE("the backup that was reported last is recorded, whatever its time") {
  State state = founded(3);
  const std::size_t audited = state.audit.size();
  for (const RecordBackup& record : {backup_to("/a", 1'000'000), backup_to("s3://b/user@host")}) {
    CHECK(done(state, record).changed);
    CHECK(state.last_backup == record.backup);
    unchanged(state, record);
  }
  CHECK(state.audit.size() == audited);
}

TEST_CASE("an empty record clears the last backup, also in snapshots") {
  State state = founded(3);
  unchanged(state, RecordBackup());
  done(state, backup_to("/a"));
  CHECK(decode_state(encode_state(state))->last_backup == backup_to("/a").backup);
  CHECK(done(state, RecordBackup()).changed);
  CHECK_FALSE(decode_state(encode_state(state))->last_backup.has_value());
}

TEST_CASE("a malformed backup record is rejected without quoting it") {
  State state = founded(3);
  for (const char* destination : {"", "/secret\n", "/secret\x1b[2J", "/secret\xc2\x9b",
                                  "s3://secret@b", "s3://key:secret/1@b/p"}) {
    CAPTURE(destination);
    CHECK(refused(state, backup_to(destination)).message.find("secret") == std::string::npos);
  }
  const std::string longest(StateLimits::backup_destination_bytes, 'd');
  refused(state, backup_to(longest + "d"));
  refused(state, backup_to("/a", 9));
  RecordBackup record = backup_to(longest);
  for (const std::size_t size : {std::size_t{0}, StateLimits::backup_id_bytes + 1}) {
    record.backup.id.assign(size, 'i');
    refused(state, record);
  }
  record.backup.id.pop_back();
  CHECK(done(state, record).changed);
}

}  // namespace
}  // namespace ouro::cluster::apply_backup_test
