// The peer messages of strong buckets.
#include "strong/host/shard_wire.hpp"
#include "tests/support/catch.hpp"

namespace ouro::strong::shard_wire_test {

constexpr NodeId sender{1}, receiver{2};

PacketBundle two_appends() {
  PacketBundle bundle{true, {}};
  for (const unsigned shard : {0u, 63u}) {
    raft::Packet packet;
    packet.kind = raft::PacketKind::append;
    packet.group = packet.term = packet.index = 4;
    packet.entries.push_back(
        {5, 4, raft::EntryKind::command, SharedBytes("rows of " + std::to_string(shard))});
    bundle.packets.push_back({{9, shard}, std::move(packet)});
  }
  return bundle;
}

TEST_CASE("a bundle gives each packet its own entries back") {
  const auto read = read_bundle(sender, receiver, to_message(two_appends()));
  REQUIRE(read.has_value());
  CHECK(read->declines);
  REQUIRE(read->packets.size() == 2);
  CHECK(read->packets[1].id == ShardId{9, 63});
  CHECK(read->packets[1].packet.from == sender);
  CHECK(read->packets[1].packet.entries.at(0).data.view() == "rows of 63");
}

TEST_CASE("a bundle carries a full disk, and advice for single packets") {
  PacketBundle bundle = two_appends();
  bundle.full = true;
  bundle.packets[0].advice = {true, 0};
  const PacketBundle read =
      read_bundle(sender, receiver, to_message(bundle)).value_or(PacketBundle());
  CHECK((read.full && read.declines));
  CHECK(read.packets.at(0).advice == SpaceAdvice{true, 0});
  CHECK(read.packets.at(1).advice == SpaceAdvice());
  CHECK(read.packets.at(0).packet.entries.at(0).data.view() == "rows of 0");
}

TEST_CASE("a bundle carries retention advice for single packets") {
  PacketBundle bundle = two_appends();
  bundle.packets[0].advice = {true, 0};
  bundle.packets[0].retention = {7, 1 << 30};
  const PacketBundle read =
      read_bundle(sender, receiver, to_message(bundle)).value_or(PacketBundle());
  CHECK(read.packets.at(0).retention == RetentionAdvice{7, 1 << 30});
  CHECK(read.packets.at(1).retention == RetentionAdvice());
}

TEST_CASE("missed entries are read back, unless their message is cut short") {
  Message message = to_message(MissedEntries{{9, 1}, two_appends().packets[0].packet});
  const MissedEntries read =
      read_missed_entries(sender, receiver, message).value_or(MissedEntries());
  CHECK(read.id == ShardId{9, 1});
  CHECK(read.append.entries.at(0).data.view() == "rows of 0");
  message.attachment.clear();
  CHECK_FALSE(read_missed_entries(sender, receiver, message).has_value());
}

TEST_CASE("a bundle that is cut short, of a later version or has a snapshot is dropped") {
  Message message = to_message(two_appends());
  SECTION("its attachment is short") { message.attachment.pop_back(); }
  SECTION("its meta is short") { message.meta.pop_back(); }
  SECTION("a later version") { message.meta[0] = 2; }
  SECTION("a snapshot without its stream") {
    PacketBundle bundle = two_appends();
    bundle.packets[0].packet.kind = raft::PacketKind::install_snapshot;
    bundle.packets[0].packet.snapshot = {3, 3, {{sender}, {}, {}}, {}};
    message = to_message(bundle);
  }
  CHECK_FALSE(read_bundle(sender, receiver, message).has_value());
}

TEST_CASE("a reply that cannot be read leaves the outcome open") {
  Message message = to_message(ShardReply{Error{ErrorCode::not_leader, "elsewhere"}, receiver});
  CHECK(read_reply(message).result.error().code == ErrorCode::not_leader);
  CHECK(read_reply(message).leader == receiver);
  message.meta.pop_back();
  CHECK(read_reply(message).result.error().code == ErrorCode::connection_lost);
}

}  // namespace ouro::strong::shard_wire_test
