// The record of the last successful backup, and the reports of the follower and of triggers.
#include "cluster/state/follower.hpp"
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
    CHECK(!refused(state, backup_to(destination)).message.contains("secret"));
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

TEST_CASE("the report of a follower is kept in snapshots, and counts only for its generation") {
  State state = founded_at(6, 3);
  const std::uint64_t generation = bucket(state, "b").generation;
  const FollowerRecord report{
      "/d", 9'000'000, {{"b", {generation, 1, 7'000'000}}, {"c", {generation + 1, 0, 4'000'000}}}};
  done(state, RecordFollower{report});
  CHECK(decode_state(encode_state(state))->follower == report);
  CHECK(followed_bucket(state, "b") != nullptr);
  CHECK(followed_bucket(state, "c") == nullptr);
  CHECK(follower_lag(report, 10'000'000).count() == 6);
  refused(state, RecordFollower{FollowerRecord{"s3://key:secret@b"}});
  refused(state, RecordFollower{FollowerRecord{"/d", 1, {{"b", {1, 3, 2}}}}});
  done(state, RecordFollower());
  CHECK_FALSE(state.follower.has_value());
}

TEST_CASE("the reports of triggers are bounded, removable and kept in snapshots") {
  State state = founded_at(7, 3);
  const auto report = [](std::size_t table, std::size_t name, std::uint64_t time = 1) {
    return TriggerReport{"c", "b/" + std::to_string(table) + "/" + std::to_string(name), time, 9};
  };
  for (std::size_t name = 0; name < StateLimits::triggers_per_table; ++name)
    done(state, RecordTrigger{report(1, name)});
  refused(state, RecordTrigger{report(1, 99)});
  done(state, RecordTrigger{report(10, 0)});
  while (state.triggers.size() < StateLimits::triggers)
    state.triggers.push_back(report(state.triggers.size(), 0));
  refused(state, RecordTrigger{report(2, 0)});
  done(state, RecordTrigger{report(1, 0, 5)});
  CHECK(state.triggers.front().delivered_us == 5);
  done(state, RecordTrigger{report(1, 0), true});
  unchanged(state, RecordTrigger{report(1, 0), true});
  done(state, RecordTrigger{report(1, 99)});
  CHECK((decode_state(encode_state(state))->triggers == state.triggers));
}

}  // namespace
}  // namespace ouro::cluster::apply_backup_test
