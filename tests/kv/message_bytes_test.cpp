// The bytes of the messages between replicas. The expected values come from the build 82a48a0e.
#include "kv/backup/bucket_names.hpp"
#include "kv/feed/feed_messages.hpp"
#include "kv/hints/hint_wire.hpp"
#include "kv/maintenance/former_wire.hpp"
#include "kv/repair/agreement.hpp"
#include "kv/repair/compare_wire.hpp"
#include "kv/repair/door.hpp"
#include "kv/repair/key_notes.hpp"
#include "kv/repair/old_names.hpp"
#include "kv/repair/scrub_sums.hpp"
#include "kv/scan/backlog.hpp"
#include "kv/scan/name_wire.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/storage/arc_sizes.hpp"
#include "kv/wire/transfer_wire.hpp"
#include "tests/support/golden_message.hpp"

namespace ouro::kv::message_bytes_test {
namespace {

using golden::check_message;

constexpr ArcId some_arc{5, 3, 64};
constexpr ArcId next_arc{9, 2, 64};

DotSet dots(std::uint64_t counter) { return {Dot{{NodeId(2), 3}, counter}}; }
SharedBytes bytes(const char* text) { return SharedBytes(std::string(text)); }
Error failure() { return {ErrorCode::busy, "why"}; }

void request(const auto& value, const auto& decode, std::string_view expected) {
  const auto encoder = [](const auto& order) { return encode(order); };
  check_message(value, encoder, decode, expected);
}

template <class T>
void reply(const Result<T>& value, const auto& decode, std::string_view expected) {
  const auto encoder = [](const Result<T>& answer) { return encode_reply(answer); };
  check_message(value, encoder, decode, expected);
}

TEST_CASE("transfer messages keep their bytes") {
  request(OpenOrder{some_arc, 64, 300}, decode_open, "20 3305000000400000002c01000000000000/ 0 1");
  request(RoundOrder{some_arc, 7, true, dots(8)}, decode_round,
          "22 3305000000070000000000000001/010203010700 0 0");
  request(ChunkOrder{some_arc, 7, "s"}, decode_chunk, "24 330500000007000000000000000173/ 0 1");
  request(CloseOrder{some_arc, 7}, decode_close, "26 33050000000700000000000000/ 0 1");
  reply<Opened>(Opened{7, dots(8)}, decode_open_reply, "21 000700000000000000/010203010700 0 0");
  reply<Opened>(failure(), decode_open_reply, "21 0a03776879/ 0 1");
  reply<Round>(Round{true, dots(8)}, decode_round_reply, "23 0001/010203010700 0 0");
  reply<Chunk>(Chunk{{{"a", dots(8), 1}, {"b", dots(9), 2}}, "c", bytes("xyz")}, decode_chunk_reply,
               "25 00c35d9a768a227ac6016302016101020301070001016201020301080002/78797a 0 0");
  reply<Chunk>(failure(), decode_chunk_reply, "25 0a03776879/ 0 1");
}

TEST_CASE("pushed queries and their results keep their bytes") {
  NameOrder order;
  order.arc_count = order.keys = 8;
  order.arcs = order.full = ArcMask::of("\7");
  order.query = {"{}", true, false, true};
  request(order, decode_name_order,
          "63 000800000800000107010700000000000000000000000000027b7d05/ 2 2");
  NamePage page;
  page.keys.push_back({"a", 5, 6, true, {}, KeyVerdict{"p", "r", "e", 2}});
  page.summaries.push_back({5, 6, 7, "1"});
  check_message(
      Result<NamePage>(page), encode_names, decode_names,
      "64 00/00010161050600000000000000010000010506000000000000000701310101700172016502 2 2");
}

TEST_CASE("hint messages keep their bytes") {
  const Hint hint{NodeId(4), data_key({1, "b", 2, "k"}), 3, {{NodeId(5), 6}, 7}, 8, 9, {}};
  request(KeepOrder{300, hint}, decode_keep,
          "40 "
          "2c0100000000000025000000040000000000000001980ae8255ff3b203030000000500000006000000000000"
          "0007/020800000000000000090000000c00000000000000010162026b0000028745df3c020000 0 0");
  request(DeliverOrder{300, {{"a", bytes("x")}, {"b", bytes("yz")}}}, decode_deliver,
          "42 2c0100000000000002016101016202/78797a 0 0");
  request(HintControl{HintControl::Verb::sync, NodeId(4)}, decode_hint_control,
          "44 0304000000/ 0 1");
  request(ArcSyncOrder{300, cluster::ArcBitmap::full(9), NodeId(4), true}, decode_arc_sync,
          "46 ac0202ff010401/ 0 1");
  check_message(Result<PendingArcs>(PendingArcs{cluster::ArcBitmap::full(2), "x"}),
                encode_arc_sync_reply, decode_arc_sync_reply, "47 0001030178/ 0 1");
  const auto encode_kept = [](const Status& s) {
    return encode_hint_reply(HintKind::keep_reply, s);
  };
  const auto decode_kept = [](const Message& m) {
    return decode_hint_reply(HintKind::keep_reply, m);
  };
  check_message(Status(), encode_kept, decode_kept, "41 00/ 0 1");
  check_message(Status(failure()), encode_kept, decode_kept, "41 0a03776879/ 0 1");
  const auto decode_two = [](const Message& message) { return decode_deliver_reply(message, 2); };
  check_message(Deliveries{Status(), failure()}, encode_deliver_reply, decode_two,
                "43 000a03776879/ 0 1");
}

TEST_CASE("repair messages keep their bytes") {
  request(AgreeOrder{300, dots(8)}, decode_agree, "52 2c01000000000000/010203010700 0 0");
  reply<Agreement>(
      Agreement{true, {{some_arc, 1, 2}, {next_arc, 3, 4}}}, decode_agree_reply,
      "53 "
      "0001/330500000001000000000000000200000000000000320900000003000000000000000400000000000000 2 "
      "0");
  request(CompareOrder{64, {{some_arc, 1}, {next_arc, 2}}}, decode_compare,
          "50 400000003305000000010000000000000032090000000200000000000000/ 2 1");
  reply<Compared>(Compared{7, {{some_arc, dots(8)}, {next_arc, dots(9)}}}, decode_compare_reply,
                  "51 000700000000000000/33050000000102030107003209000000010203010800 2 0");
  request(RepairControl{RepairControl::Action::resume, 7}, decode_repair_control,
          "58 0107000000/ 1 1");
  request(NotesOrder{some_arc, data_key({1, "b", 2, "k"})}, decode_notes,
          "56 330500000000000000000000010162026b/ 0 2");
  reply<KeyNotes>(
      KeyNotes{1, 2, {{NodeId(3), 4}}, dots(8), true}, decode_notes_reply,
      "57 0001000000000000000200000000000000030000000400000000000000/01010203010700 2 0");
  request(FormerEdit{7, "k", dots(8), 9}, decode_former_edit, "74 07016b01020301070009/ 0 1");
  request(FormerList{"b", 1, "a", "c", 2}, decode_former_list, "76 0162010161016302/ 0 1");
  reply<FormerNames>(FormerNames{2, true, {"a"}}, decode_former_names, "77 000201010161/ 0 1");
  request(OldNamesOrder{300, 7, {"a", "b"}}, decode_old_names,
          "32 2c0100000000000007000000000000000201610162/ 0 1");
  reply<OldNames>(OldNames{true, {"a", "b"}}, decode_old_names_reply, "33 00010201610162/ 0 1");
  request(SumsOrder{some_arc, 7, engine::Range{"a", "b"}}, decode_sums,
          "54 3305000000070000000000000001610162/ 1 1");
  reply<Sums>(Sums{7, true, {1, 2, 3}, {{"a", 4}, {"b", 5}}, "c"}, decode_sums_reply,
              "55 #12125129417540111659/01630161040000000000000001620500000000000000 3 0");
  reply<Sums>(Sums{7, false, {1, 2, 3}, {}, ""}, decode_sums_reply,
              "55 #14975169881016585763/ 0 0");
  const auto decode_sizes = [](const Message& message) {
    const Result<SizeReport> report = decode_report(message);
    return report ? std::optional(report->bytes) : std::nullopt;
  };
  request(SizeByArc{{some_arc, 300}, {next_arc, 7}}, decode_sizes, "153 01/023305ac02320907 0 0");
  request(SizeReport{{{some_arc, 300}}, {{next_arc, 7}}, {8, 9}}, decode_report,
          "153 02/013305ac02013209070809 0 0");
}

TEST_CASE("scan messages keep their bytes") {
  const PageValue value{{{NodeId(1), 2}, 3}, {4 << 20}, 5, 6, "t", bytes("v"), 7};
  const PageValue plain{{{NodeId(8), 9}, 10}, {11}, 12, 13, "u", bytes("w"), 0};
  PageOrder order{300, 64, 3, "b", 4, {5}, "s", "e", {"p", "f", "g"}, 6, true, true, false, false};
  request(order, decode_page_order, "60 ac0240030162040105017301650170016601670603/ 0 2");
  order.arcs = {5, 7};
  order.backwards = false;
  order.kept = order.whole = true;
  request(order, decode_page_order, "65 ac024003016204020507017301650170016601670605/ 0 2");
  order.all_buckets = true;
  order.kept = false;
  order.groups = {{5, 1, 64}, {5, 3, 64}, {7, 3, 64}};
  order.youngest = 2;
  request(order, decode_page_order,
          "65 ac024003016204020507017301650170016601670641020331050000003305000000"
          "3307000000/ 0 2");
  order.groups.pop_back();
  CHECK_FALSE(decode_page_order(encode(order)));
  request(LookOrder{300, 64, 3, 5, {"a", "b"}}, decode_look_order, "61 ac024003050201610162/ 0 2");
  Passed passed;
  passed.add({"", "m", dots(7)});
  const ArcPage arc{5, dots(8), passed, {{"a", {value, plain}, dots(9)}, {"b", {}, {}}}, "e"};
  reply<Page>(
      Page{{arc, ArcPage()}}, decode_page,
      "62 "
      "00/"
      "02050102030107000c010100016d0102030106000001650201610102030108000201020300004000000000008580"
      "808080808080800107060174017608090a0b000000000000000c0d01750177016200000000000000 0 2");
  reply<Page>(failure(), decode_page, "62 0a03776879/ 0 1");
  request(NameOrder{300,
                    8,
                    3,
                    "b",
                    4,
                    ArcMask::of("\7"),
                    ArcMask::of("\5"),
                    "s",
                    "e",
                    6,
                    false,
                    true,
                    false,
                    false,
                    false,
                    0,
                    {},
                    {}},
          decode_name_order, "63 ac02080304060201620107010501730165/ 0 1");
  const NamePage names{{{"a", 5, 6, true, {value}}, {"b", 7, 8, false, {}}}, "e"};
  check_message(Result<NamePage>(names), encode_names, decode_names,
                "64 "
                "00/"
                "0165020161050600000000000000020102030000400000000000858080808080808080010706017401"
                "76016207080000000000000000 0 1");
  request(BacklogQuery{"b", 2, 3, {NodeId(4)}}, decode_backlog_query, "68 01620201030104/ 0 2");
  check_message(Result<Backlog>(Backlog{{NodeId(4)}, false, true}), encode_backlog, decode_backlog,
                "69 00010402/ 0 2");
  request(BucketQuery{true, "p"}, decode_bucket_query, "66 010170/ 0 2");
  check_message(Result<BucketReply>(BucketReply{{"a", "b"}, "n"}), encode_bucket_reply,
                decode_bucket_reply, "67 00/016e0201610162 0 2");
}

TEST_CASE("feed messages keep their bytes") {
  request(ActivityOrder{7, 300}, decode_activity_order, "70 0700000000000000ac02/ 0 2");
  const auto encode_activity = [](const Activity& activity) { return encode_reply(activity); };
  check_message(Activity{7, 300, {5, 6}}, encode_activity, decode_activity,
                "71 0700000000000000ac02020506/ 0 1");
  request(ActivityOrder{7, 300, true}, decode_activity_order, "70 0700000000000000ac0201/ 1 2");
  check_message(Activity{7, 300, {5}, std::vector<BucketTag>{8, 9}}, encode_activity,
                decode_activity, "71 0700000000000000ac020105020809/ 1 2");
  request(ChangesOrder{300, 64, 3, "", 0, "", false, {{5, dots(8)}}, {8, 9}}, decode_changes_order,
          "72 ac02400300000000020809/0105010203010700 1 2");
  request(ChangesOrder{300, 64, 3, "b", 4, "p", true, {{5, dots(8)}}}, decode_changes_order,
          "72 ac024003016204017001/0105010203010700 0 1");
  const std::vector<ArcNews> news{{5, dots(7), true, dots(8), false, {{"k", dots(9)}}},
                                  {6, {}, false, {}, true, {}}};
  reply<std::vector<ArcNews>>(
      news, decode_news, "73 00/02050101020301060001020301070001016b0102030108000602000000 0 2");
}

}  // namespace
}  // namespace ouro::kv::message_bytes_test
