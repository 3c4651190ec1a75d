// The bytes of metadata and of the messages about the cluster, its founding and its shards. The
// expected values come from the build 82a48a0e.
#include "api/monitoring/documents/documents_wire.hpp"
#include "cluster/cluster_wire.hpp"
#include "cluster/state/state_codec.hpp"
#include "cluster/swim/coding.hpp"
#include "node/bootstrap/founding_record.hpp"
#include "node/bootstrap/probe.hpp"
#include "strong/host/shard_wire.hpp"
#include "tests/support/golden_message.hpp"

namespace ouro::message_bytes_test {
namespace {

using golden::check_message;

cluster::BucketProperties properties() {
  return {1,
          2,
          3,
          4,
          5,
          cluster::Conflicts::strong,
          cluster::Durability::os,
          false,
          true,
          false,
          6,
          7,
          8,
          9,
          "p",
          10,
          11,
          12};
}
cluster::Registration registration() { return {21, 22, 23, "host", 24, 25, {26, 27}}; }
cluster::Member member() { return {31, 32, 33, "n", "host", 34, 35, {1, 2}, 36, true}; }
SharedBytes bytes(const char* text) { return SharedBytes(std::string(text)); }

void command(cluster::CommandBody body, std::string_view expected) {
  const auto encode = [](const cluster::Command& value) {
    return cluster::encode_request(cluster::MessageKind::propose, value);
  };
  check_message(cluster::Command{std::move(body), {"o", 99}}, encode, cluster::decode_request,
                expected);
}

void shard_message(const auto& value, const auto& decode, std::string_view expected) {
  const auto encode = [](const auto& message) { return strong::to_message(message); };
  check_message(value, encode, decode, expected);
}

// metadata_codec_test.cpp has the first 20 kinds.
TEST_CASE("later commands and optional fields keep their bytes") {
  using namespace cluster;
  command(
      Join{registration(), "n", {"z", 2}, "key"},
      "142 0101016f63150000000000000016000000000000001704686f737418191a1b016e017a02036b6579/ 1 1");
  command(Register{NodeId(1), registration(), {2, 3}},
          "142 0201016f6301150000000000000016000000000000001704686f737418191a1b020203/ 1 1");
  command(SetBucket{"b", properties(), BucketContent::some, 13},
          "142 0e01016f630162010203040502010001000607080901700c020d/ 1 1");
  command(TruncateBucket{"b"}, "142 1701016f630162/ 0 1");
  command(HoldBucket{"b", 300}, "142 1801016f630162ac02/ 0 1");
  command(SetNodeKey{NodeId(1), "key"}, "142 1901016f6301036b6579/ 0 1");
  command(ChangeAccess{{{"q", std::nullopt}, {"r", Role{{{"b", "p", Verb::list}}}}},
                       {{"u", User{{"r"}, 2}}},
                       {{"t", AccessToken{"u", "d", 3, 4, 5}}},
                       true,
                       6,
                       {{"k", Revocation{7}}}},
          "142 "
          "1a01016f630201710001720101016201700801017501010172020101740101750164030405010601016b0107"
          "/ 1 1");
  command(CreateStrong{"b", CreateStep::activate, 300, properties()},
          "142 1b01016f63016202ac02010203040502010001000607080901700c/ 0 1");
  command(ReportShard{"b", 3, 7, 300, true}, "142 1c01016f6301620307ac0201/ 0 1");
  command(RecoverShards{"b", 7, {{1, NodeId(5)}, {3, NodeId(2)}}},
          "142 1d01016f630162070201050302/ 0 1");
  command(RaiseEra{900, "b"}, "142 1e01016f6384070162/ 0 1");
  command(RecordBackup{{"i", "d", 1, 2, 3, 4}}, "142 1f01016f630169016401020304/ 0 1");
  command(RetireSlots{300}, "142 2001016f63ac02/ 0 1");
  command(BeginRestore{7, "p", {"b"}}, "142 2301016f6307000000000000000170010162/ 0 1");
  command(EndRestore{7}, "142 2401016f630700000000000000/ 0 1");
  command(CreateIndex{"b", {"i", {"f"}, "/", 7}},
          "142 2601016f6301620169010166012f070000000000000000/ 0 1");
  command(CreateIndex{"b", {"i", {"f"}, "/", 7, 0, 2, 1}},
          "142 2601016f6301620002010169010166012f070000000000000000/ 0 1");
  command(DropIndex{"b", "i"}, "142 2701016f6301620169/ 0 1");
  command(DeferShardMoves{300}, "142 2801016f63ac02/ 0 1");
  command(SetAutopilot{true, {}, 5}, "142 2b01016f630101000105/ 0 1");
  command(AutoStep{300, {{NodeId(2), AutoAction::out}}, {NodeId(1)}},
          "142 2c01016f63ac02010201010100/ 0 1");
  command(MarkSingleCopy{NodeId(2), true}, "142 2e01016f630201/ 0 1");
  command(AdmitMember{"a"}, "142 3001016f630161/ 0 1");
  command(RetireMembers{{NodeId(2)}}, "142 3101016f630102/ 0 1");
  command(GrowShards{"b", 3, 2}, "142 3201016f6301620302/ 0 1");
  command(ReportSplit{"b", 1, 3, 2}, "142 3301016f630162010302/ 0 1");
  command(SetTable{"b", "t", 3, "d"}, "142 3401016f6301620174030164/ 0 1");
  command(ConvertBucket{"b", 7, ConversionStep::fence, {}, 0, {9, true, false}},
          "142 3501016f630162070000000000000002090100/ 0 1");
  command(RecordFollower{FollowerRecord{"d", 4, {{"b", {1, 2, 3}}}}},
          "142 3601016f6301016404010162010203/ 0 1");
  command(ReportEncryption{NodeId(2), 7, true}, "142 3701016f6302070000000000000001/ 0 1");
  command(RecordTrigger{{"b", "k", 3, 4}, true}, "142 3801016f630162016b030401/ 0 2");
  command(RecordTrigger{{"b", "k", 3, 4, 5}}, "142 3801016f630162016b03040005/ 1 1");
  command(Settled{NodeId(2), 300}, "142 2901016f6302ac02/ 0 1");
  command(SetFallbackNodes{FallbackNodes::n}, "142 2a01016f6301/ 0 1");
  command(ReplaceBucket{"b", 7, properties()},
          "142 2501016f6301620700000000000000010203040502010001000607080901700c/ 0 1");
}

TEST_CASE("a snapshot in which every field is set keeps its bytes") {
  using namespace cluster;
  const NodeId one{1}, two{2};
  const Table table{{one, two}, {{one, {"z", 41}}}};
  const Actions actions{{two, {ActionKind::replace, one, {"y", 42}, {"a", 43}}}};
  State state;
  state.cluster = 44, state.hash_seed = 45, state.epoch = 46, state.next_node = NodeId(47);
  state.members[one] = member();
  state.removed[two] = {"r", 48, 49};
  state.table = table, state.changed_at = {50, 51}, state.staged = actions, state.staged_at = 52;
  state.change = Change{53,
                        54,
                        55,
                        true,
                        table,
                        actions,
                        {{ArcPhase::after, 56, {{one, 57}}}},
                        {"c", 58},
                        BucketChange{"b", properties()}};
  state.defaults = properties();
  state.buckets["b"] = {properties(), true};
  state.held["h"] = 59;
  state.next_generation = 60, state.next_birth = 61, state.feature_level = 62;
  state.audit = {{63, "w", {"d", 64}}};
  state.closing = {65, {{one, 66}}, {{67, 68, 69}}, {70, {{two, 71}}, 72, {{73, 74, 75}}}};
  state.founding_id = 76, state.node_keys[one] = "key", state.access.revision = 77;
  state.access.roles["r"] = Role{{{"b", "p", Verb::list}}};
  state.access.users["u"] = User{{"r"}, 78};
  state.access.tokens["t"] = AccessToken{"u", "d", 79, 80, 81};
  state.access.enrolled = {"e"};
  state.access.revocations["k"] = Revocation{82};
  const ShardPlacement shard{87, {one}, {two}, 88, {one, two}, {two, one}, true, false};
  state.strong["s"] = {StrongPhase::active, 83, 84, 85, 86, {shard}};
  state.era = 89, state.last_backup = cluster::BackupRecord{"i", "d", 90, 91, 92, 93};
  CHECK(golden::text_of(encode_state(state)) == "#18027624899085711257");
}

TEST_CASE("cluster messages keep their bytes") {
  using namespace cluster;
  check_message(Result<Applied>(Applied{300, true, NodeId(2), false, "w"}), encode_outcome,
                decode_outcome, "143 01002c010000000000000102000000000177/ 0 1");
  check_message(Result<Applied>(Error{ErrorCode::busy, "why"}), encode_outcome, decode_outcome,
                "143 010a03776879/ 0 1");
  const Welcome welcome{1, 2, NodeId(3), {{NodeId(4), "h", 5}}, NodeId(6), {NodeId(7)}, 8};
  check_message(Result<Welcome>(welcome), encode_welcome, decode_welcome,
                "141 "
                "0100010000000000000002000000000000000300000001040000000168050006000000010700000008"
                "00000000000000/ 1 1");
  check_message(ProcessName{NodeId(1), 2}, &encode_reply<WhoRequest>, &decode_reply<WhoRequest>,
                "150 01010000000200000000000000/ 0 1");
  check_message(
      Epoch{300}, [](Epoch epoch) { return encode_epoch(MessageKind::reach, epoch); },
      [](const Message& message) { return decode_epoch(MessageKind::reach, message); },
      "145 012c01000000000000/ 0 1");
  CHECK(encode(WhoRequest()).meta.empty());
  check_message(ReachRequest{300}, &encode<ReachRequest>, &decode<ReachRequest>,
                "145 012c01000000000000/ 0 1");
  CHECK(*decode_epoch(MessageKind::reached, encode_reply<ReachRequest>(ReachedEpoch{300})) == 300);
  swim::Record record{
      NodeId(3), swim::State::suspect, swim::first_incarnation(4) + 5, {6, 2, 300, 8}, {}};
  record.accusers.add(NodeId(9));
  record.accusers.add(NodeId(10));
  check_message(
      swim::Packet{swim::PacketKind::ping_req, 1, NodeId(2), {record}},
      [](const swim::Packet& packet) {
        return Message{122, swim::encode(packet), {}};
      },
      [](const Message& message) { return swim::decode(message.kind, message.meta); },
      "122 0101000000020113030104050602ac02080000000000000002090a/ 0 1");
}

TEST_CASE("bootstrap messages keep their bytes") {
  using namespace node;
  const NodeDescription self{NodePhase::active, 1, 2, NodeId(3), "n", {"z", 5},
                             registration(),    6, 7, true};
  check_message(self, encode_probe, decode_probe,
                "170 "
                "040100000000000000020000000000000003016e017a05150000000000000016000000000000001704"
                "686f737418191a1b06070000000000000001/ 0 2");
  const MemberRecord record{NodeId(10), MemberFate::removed, true, false, 11, 12, {"a", 13}};
  const PeerReport report{self,          8,     9,  true,  record, {{NodeId(14), "b", 15}},
                          Seed{"c", 16}, false, {}, false, {},     {}};
  check_message(report, encode_report, decode_report,
                "171 "
                "040100000000000000020000000000000003016e017a05150000000000000016000000000000001704"
                "686f737418191a1b0607000000000000000108000000000000000901010a0201000b00000000000000"
                "0c01610d010e01620f01016310/ 0 2");
  PeerReport regional = report;
  regional.peer.region = "eu";
  regional.durable_metadata = true;
  const Message probe = encode_probe(regional.peer), response = encode_report(regional);
  CHECK(probe.meta == encode_probe(self).meta + "r\2eu");
  CHECK(response.meta == encode_report(report).meta + "r\2eu\1");
  const Result<NodeDescription> sender = decode_probe(probe);
  CHECK((sender && sender->region == "eu"));
  regional.losses = {{5, 0x6867666564636261}};
  CHECK(encode_report(regional).meta == response.meta + "l\1\5abcdefgh");
  CHECK(decode_report(encode_report(regional))->losses == regional.losses);
  const Result<PeerReport> received = decode_report(response);
  CHECK((received && received->peer.region == "eu" && received->durable_metadata));
  cluster::Founding founding{11, 12, 64, {}, {{NodeId(1), member(), {"z", 13}}}, 2, {}, 14};
  founding.founders[0].member.lost = false;
  check_message(BallotRequest{1, 2, {3, 4}, founding}, encode_ballot, decode_ballot,
                "172 "
                "01000000000000000200000000000000030400000000000000010e000000000000000b000000000000"
                "000c00000000000000400300000000000001000000408080800401000201011f00000000000000016e"
                "04686f737422230102017a0d/ 0 1");
  check_message(
      Vote{true, {3, 4}, {5, 6}, founding}, encode_vote, decode_vote,
      "173 "
      "01030400000000000000050600000000000000010e000000000000000b000000000000000c000000000000004003"
      "00000000000001000000408080800401000201011f00000000000000016e04686f737422230102017a0d/ 0 1");
}

TEST_CASE("document messages keep their bytes") {
  using namespace api;
  check_message(DocumentRequest{"n", {{"a", "b"}}}, encode_document_request,
                decode_document_request, "80 01016e0101610162/ 0 2");
  const auto encode = [](const NodeDocument& found) {
    return encode_document(found.text, found.as_of);
  };
  const auto decode = [](const Message& message) {
    const NodeDocument found = decode_document("n", message);
    return found.error.empty() ? std::optional(found) : std::nullopt;
  };
  check_message(NodeDocument{"n", 300, "t", "", {}}, encode, decode,
                "81 012c0100000000000000/74 1 2");
}

TEST_CASE("shard messages keep their bytes") {
  using namespace strong;
  const raft::Configuration voters{{NodeId(1)}, {NodeId(2)}, {NodeId(3)}};
  shard_message(ShardCall{{300, 2}, bytes("r")}, read_call, "221 01ac0202/72 1 1");
  const AppliedState applied{7, 8, voters, {9, 10, 11, true}, 12};
  shard_message(StreamChunk{{300, 2}, 3, 4, 5, 6, bytes("r"), applied}, read_chunk,
                "222 01ac02020304050000000000000006100107080701010101020103090a0b010c/72 1 1");
  shard_message(EpochBarrier{300, true}, read_barrier, "224 01ac0201/ 0 1");
  check_message(Era{300}, survey_message, read_survey_request, "223 01ac02/ 0 1");
  const auto decode_reply = [](const Message& message) {
    const ShardReply reply = read_reply(message);
    const bool bad = !reply.result && reply.result.error().code == ErrorCode::connection_lost;
    return bad ? std::nullopt : std::optional(reply);
  };
  shard_message(ShardReply{bytes("r")}, decode_reply, "225 0100/72 1 1");
  shard_message(ShardReply{Error{ErrorCode::not_leader, "why"}, NodeId(3)}, decode_reply,
                "225 01100303776879/ 0 1");
  check_message(
      std::vector<ReplicaSurvey>{{1, 2, true, false, 3, 4, 5, true, voters, 6, 8},
                                 {9, 10, false, true, 11, 12, 13, true}},
      [](const auto& surveys) {
        return Message{0, encode_surveys(surveys), {}};
      },
      [](const Message& message) { return decode_surveys(message.meta); },
      "0 010201000103040508070701010101020103090a0001010b0c0d00000401000000/ 2 1");
}

}  // namespace
}  // namespace ouro::message_bytes_test
