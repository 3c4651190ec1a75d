// The change log of a shard: what its events carry, and for how long it keeps them.
#include "strong/row_heads.hpp"
#include "tests/strong/history_bucket.hpp"
#include "tests/strong/old_rows.hpp"

#include <string>
#include <vector>

namespace ouro::strong::history_test {

using namespace fake;
using namespace std::chrono_literals;

/// "OLD>NEW " for each event.
std::string transitions(const std::vector<KeyEvent>& events) {
  std::string text;
  for (const KeyEvent& event : events) {
    text.append(event.old ? event.old->value.bytes.view() : "").append(">");
    text.append(event.value ? event.value->bytes.view() : "").append(" ");
  }
  return text;
}

TEST_CASE("a bucket that is not watched has no stamps and no change log", "[history]") {
  HistoryBucket bucket(2, false);
  bucket.start(txn_of({put_op(bucket.key_in(0), "1"), put_op(bucket.key_in(1), "1")}));
  CHECK(encode_shard_request(last_sent<ResolveCall>(bucket)).view().front() == 1);
  CHECK(bucket.leader(1).applied_rows().size() == 2);  // the state and the key
}

TEST_CASE("events carry metadata, expiry, cause and what they replaced", "[history]") {
  HistoryBucket bucket;
  bucket.faults(0).cold = GENERATE(false, true);
  Txn expiring = growth::expiring_put("k", 5);
  expiring.then[0].meta = "meta";
  expiring.restores = true;
  const Stamp written = bucket.wall();
  bucket.faults(0).applies = false;  // the second put replaces a pending row
  const Revision first = bucket.put("k", "1");
  bucket.start(expiring);
  bucket.faults(0).applies = true;
  bucket.pass(6s);
  const std::vector<KeyEvent> events = bucket.events();
  REQUIRE(transitions(events) == ">1 1>v v> ");
  CHECK(events[1].old.value().etag == first);
  CHECK(events[1].value.value().meta == "meta");
  CHECK(events[1].expires == written + 5'001'000);
  CHECK(events[1].cause == ChangeCause::restore);
  CHECK(events[2].cause == ChangeCause::expiry);
  CHECK(events[2].old.value().expires == events[1].expires);
  const auto& [key, row] =
      *bucket.leader(0).applied_rows().lower_bound(row_key(RowKind::old_value));
  CHECK(split_key_row(key, row.view()).has_value());
}

TEST_CASE("the end of a lease is logged once, before the key's successor", "[history]") {
  HistoryBucket bucket(2);
  const std::string key = bucket.key_in(1);
  const Revision lease = growth::attach(bucket, key);
  if (GENERATE(false, true)) bucket.delays = requests_to<PrepareCall>(1);
  bucket.start(0, LeaseCall{LeaseCall::Action::revoke, lease});
  bucket.pass({});
  bucket.put(key, "next");
  bucket.delays = nullptr;
  bucket.pass({});
  const std::vector<KeyEvent> events = bucket.events(1);
  REQUIRE(transitions(events) == ">leased leased> >next ");
  CHECK(events[0].leased);
  CHECK(events[1].cause == ChangeCause::lease);
}

TEST_CASE("a transaction may not replace more than an entry holds, but a lease may", "[history]") {
  HistoryBucket bucket(2);
  const unsigned shard = GENERATE(0U, 1U);
  const Revision lease = got<Lease>(bucket.start(0, GrantCall{600})).id;
  std::vector<Operation> deletes{remove_op(bucket.key_in(0, 99))};
  for (unsigned index = 0; index < 17; ++index) {
    Operation put = put_op(bucket.key_in(shard, index), std::string(strong_value_size_max, 'x'));
    put.lease = lease;
    REQUIRE(state_of(bucket.start(txn_of({put}))) == "ok");
    deletes.push_back(remove_op(put.key));
  }
  CHECK(state_of(bucket.start(txn_of(deletes))) == "txn_too_large");
  CHECK(bucket.count(shard, RowKind::key) == 17);
  CHECK(bucket.quiescent());
  bucket.start(0, LeaseCall{LeaseCall::Action::revoke, lease});
  bucket.advance(2s);
  CHECK(bucket.count(shard, RowKind::key) == 0);
  CHECK(bucket.count(shard, RowKind::old_value) == 17);
}

TEST_CASE("a corrupt old value delays a write for its repair, and then fails only readers",
          "[history]") {
  HistoryBucket bucket;
  const bool repaired = GENERATE(false, true);
  bucket.put("k", "damaged");
  const FeedPosition before = bucket.position();
  bucket.faults(0).corrupt = "damaged";
  const Awaited put = bucket.start(txn_of({put_op("k", "new")}));
  bucket.advance(500ms);
  if (repaired) bucket.faults(0).corrupt.clear();
  bucket.advance(2s);
  CHECK(state_of(put) == "ok");
  CHECK(state_of(bucket.poll(before)) == (repaired ? "ok" : "cursor_too_old"));
}

TEST_CASE("history lasts for its time, also under a leader with older metadata", "[history]") {
  HistoryBucket bucket;
  bucket.put("k", "1");
  bucket.around.epoch = 0;
  bucket.properties = {};
  bucket.change_leader(0);
  bucket.pass(59min);
  const FeedPosition middle = bucket.position();
  bucket.put("k", "2");
  CHECK(transitions(bucket.events()) == ">1 1>2 ");
  bucket.pass(2min);
  CHECK(state_of(bucket.poll({})) == "cursor_too_old");
  CHECK(got<Events>(bucket.poll(middle)).groups.size() == 1);
  CHECK(bucket.status().bytes == bucket.stored_bytes());
  CHECK(!bucket.status().is_short);
  bucket.pass(1h);
  CHECK(bucket.status().bytes == 0);
  CHECK(bucket.leader(0).applied_rows().size() == 2);
}

TEST_CASE("the size limit drops the oldest changes, which is reported while they are missed",
          "[history]") {
  HistoryBucket bucket;
  const bool history = GENERATE(true, false);
  if (!history) bucket.properties.history_seconds = 0;
  bucket.properties.history_mib = 1;
  for (int put = 0; put < 20; ++put) bucket.put("k", std::string(100'000, 'x'));
  bucket.pass({});
  bucket.change_leader(0);
  CHECK(bucket.status().bytes == bucket.stored_bytes());
  CHECK(bucket.status().is_short == history);
  CHECK(state_of(bucket.poll({0, 14})) == "cursor_too_old");
  CHECK(got<Events>(bucket.poll({0, 15})).groups.size() == 5);
  CHECK(state_of(bucket.start(0, PollCall{FeedPosition()})) == (history ? "cursor_too_old" : "ok"));
  bucket.pass(61min);
  CHECK(!bucket.status().is_short);
  CHECK(bucket.stored_bytes() + bucket.status().bytes == 0);
}

TEST_CASE("history yields to a limit for disk space, and not to the full disk of its leader",
          "[history]") {
  HistoryBucket bucket;
  for (int put = 0; put < 12; ++put) bucket.put("k", std::string(strong_value_size_max, 'x'));
  bucket.faults(0).writable = Error{ErrorCode::no_space, "the disk is full"};
  bucket.pass(5s);
  CHECK(bucket.status().first == 1);
  bucket.faults(0).log_limit = 7 * strong_value_size_max;
  bucket.pass({});
  CHECK(bucket.status().first == 10);
  CHECK(bucket.status().is_short);
  CHECK(state_of(bucket.start(txn_of({remove_op("k")}))) == "ok");
  bucket.faults(0).log_limit = 0;
  bucket.pass(5s);
  CHECK(bucket.stored_bytes() == 0);
}

TEST_CASE("a delete on a full disk does not write its value again", "[history]") {
  HistoryBucket bucket;
  bucket.put("k", std::string(100'000, 'x'));
  const FeedPosition before = bucket.position();
  const std::uint64_t bytes = bucket.stored_bytes();
  SECTION("if it is full already") {
    bucket.faults(0).out_of_space = true;
    bucket.faults(0).writable = Error{ErrorCode::no_space, "the disk is full"};
  }
  SECTION("if the value would fill it") { bucket.faults(0).disk_room = 50'000; }
  CHECK(state_of(bucket.start(txn_of({remove_op("k")}))) == "ok");
  CHECK(bucket.stored_bytes() < bytes + 1000);
  CHECK(bucket.status().is_short);
  CHECK(state_of(bucket.poll(before)) == "cursor_too_old");
}

TEST_CASE("a full leader keeps old values while a majority has room", "[history]") {
  HistoryBucket bucket;
  bucket.put("k", "old");
  const FeedPosition before = bucket.position();
  bucket.faults(0).writable = Error{ErrorCode::no_space, "the disk is full"};
  CHECK(state_of(bucket.start(txn_of({remove_op("k")}))) == "ok");
  CHECK(!bucket.status().is_short);
  CHECK(state_of(bucket.poll(before)) == "ok");
}

TEST_CASE("a time leads to the position before it, unless changes after it are gone", "[history]") {
  HistoryBucket bucket;
  std::vector<FeedPosition> positions{bucket.position()};
  for (int put = 0; put < 9; ++put) {
    bucket.pass(1min);
    bucket.put("k", "v");
    positions.push_back(bucket.position());
  }
  for (std::size_t at = 1; at < positions.size(); ++at) {
    CHECK(got<Events>(bucket.seek(positions[at].clock)).position.clock == positions[at - 1].clock);
    CHECK(got<Events>(bucket.seek(positions[at].clock + 1)).position.count == at);
  }
  CHECK(state_of(bucket.seek(1)) == "cursor_too_old");
  bucket.pass(54min + 30s);
  CHECK(state_of(bucket.seek(positions[3].clock)) == "cursor_too_old");
  CHECK(got<Events>(bucket.seek(bucket.status().oldest)).position.count == 3);
}

TEST_CASE("a time before a split leads to the parent's marker", "[history]") {
  HistoryBucket bucket;
  bucket.put(bucket.key(1), "1");
  bucket.grow();
  bucket.finish();
  bucket.put(bucket.key(1), "2");
  const Stamp marker = bucket.position(0).clock;
  CHECK(got<Events>(bucket.seek(marker, 0)).position.count == 1);
  CHECK(!got<Events>(bucket.seek(marker, 0)).past_markers);
  CHECK(got<Events>(bucket.seek(marker, 1)).unborn);
  CHECK(got<Events>(bucket.seek(marker + 1, 0)).position.count == 2);
  CHECK(!got<Events>(bucket.seek(marker + 1, 1)).unborn);
  CHECK(transitions(bucket.events(1)) == "1>2 ");
  CHECK(bucket.status(1).bytes == bucket.stored_bytes(1));
}

TEST_CASE("a position of an undone past is rejected when its number is issued again", "[history]") {
  HistoryBucket bucket;
  bucket.put("k", "kept");
  const FeedPosition kept = bucket.position();
  const RowMap volume = bucket.leader(0).applied_rows();
  bucket.put("k", "undone");
  const FeedPosition undone = bucket.position();
  bucket.replace(0, volume);
  bucket.stop_deposed(0);
  for (int put = 0; put < 3; ++put) {
    bucket.pass(1s);
    CHECK(state_of(bucket.poll(undone)) == "cursor_too_old");
    CHECK(state_of(bucket.poll(kept)) == "ok");
    bucket.put("k", "other");
  }
}

TEST_CASE("history begins again after a forced recovery, with the keys of lost leases",
          "[history]") {
  HistoryBucket bucket(2);
  growth::attach(bucket, bucket.key_in(1));
  const FeedPosition before = bucket.position(1);
  bucket.recover(0);
  bucket.advance(1s);
  CHECK(state_of(bucket.poll(before, 1)) == "cursor_too_old");
  CHECK(state_of(bucket.seek(before.clock, 1)) == "cursor_too_old");
  const FeedPosition oldest = got<Events>(bucket.seek(bucket.status(1).oldest, 1)).position;
  const EventGroup purged = got<Events>(bucket.poll(oldest, 1)).groups.at(0);
  CHECK(transitions(purged.events) == "leased> ");
  CHECK(purged.events.at(0).cause == ChangeCause::lease);
}

/// What release 0.5.0 stored for a put of "1" to "k" in a watched bucket.
void store_unstamped_put(RowMap& rows) {
  const Revision etag = first_revision(1) + 1;
  const SharedBytes value(std::string("1"));
  const SharedBytes values(to_bytes(ValueRow{.values = {{.bytes = value}}}));
  const StateRow state{.revision = etag, .position = 1, .value_bytes = values.size()};
  rows = {{row_key(RowKind::state), SharedBytes(to_bytes(state))},
          {row_key(RowKind::key, "k"), SharedBytes(to_bytes(KeyRow{.etag = etag, .value = value}))},
          {row_key(RowKind::events, 1), SharedBytes(to_bytes(EventRow{.events = {{"k", etag}}}))},
          {row_key(RowKind::values, 1), values}};
}

TEST_CASE("a watch with values goes on from events that have no stamps", "[history]") {
  growth::Growing bucket;
  restart_with(bucket, 0, store_unstamped_put);
  bucket.put("k", "2");
  const Events events = got<Events>(bucket.start(0, PollCall{FeedPosition(), "", 0, true}));
  CHECK(transitions(events.groups.at(0).events) + transitions(events.groups.at(1).events) ==
        ">1 >2 ");
  CHECK((events.groups[0].stamp == 0 && events.groups[1].stamp != 0));
  bucket.skip(11min);
  bucket.advance(1s);
  CHECK(bucket.leader(0).applied_rows().size() == 2);
}

TEST_CASE("a full disk takes the values of events that have no stamps", "[history]") {
  growth::Growing bucket;
  restart_with(bucket, 0, store_unstamped_put);
  bucket.advance(300ms);
  REQUIRE(bucket.count(0, RowKind::values) == 1);
  bucket.faults(0).out_of_space = true;
  bucket.advance(300ms);
  CHECK(bucket.count(0, RowKind::values) == 0);
  CHECK(state_of(bucket.start(0, PollCall{FeedPosition(), "", 0, true})) == "cursor_too_old");
  CHECK(got<Events>(bucket.start(0, PollCall{FeedPosition()})).groups.size() == 1);
}

TEST_CASE("a write that began before its bucket was watched has a stamp", "[history]") {
  FakeBucket bucket(1);
  bucket.faults(0).cold = true;
  const Awaited put = bucket.post(txn_of({put_op("k", "1")}));
  REQUIRE(bucket.step());  // it now waits for the disk
  bucket.properties.watch = true;
  bucket.settle();
  REQUIRE(state_of(put) == "ok");
  const Events events = got<Events>(bucket.start(0, PollCall{FeedPosition(), "", 0, true}));
  CHECK(transitions(events.groups.at(0).events) == ">1 ");
  CHECK(events.groups[0].stamp != 0);
}

}  // namespace ouro::strong::history_test
