// Transfer messages read as they were written, and damage is refused.
#include "kv/wire/transfer_wire.hpp"
#include "kv/model/archive_row.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::kv::transfer_wire_test {
namespace {

constexpr ArcId arc{7, 3, 256};
const DotSet clock{dot(n0, 1), dot(n0, 2), dot(n1, 9)};

/// As the transport hands it on: one piece.
template <class Decode>
void check_cut(const Message& message, Decode decode) {
  for (std::size_t size = 0; size < message.meta.size(); ++size) {
    Message cut = message;
    cut.meta.resize(size);
    CHECK_FALSE(decode(cut));
  }
  Message longer = message;
  longer.meta.push_back('\0');
  CHECK_FALSE(decode(longer));
  Message foreign = message;
  foreign.kind = 1;
  CHECK_FALSE(decode(foreign));
}

TEST_CASE("requests of transfers read as they were written", "[transfer]") {
  const Message open = encode(OpenOrder{arc, 256, 12});
  REQUIRE(decode<OpenOrder>(open));
  CHECK(decode<OpenOrder>(open)->epoch == 12);
  CHECK(decode<OpenOrder>(open)->arc_count == 256);
  check_cut(open, decode<OpenOrder>);

  const Message round = encode(RoundOrder{arc, 99, true, clock});
  REQUIRE(decode<RoundOrder>(round));
  CHECK(decode<RoundOrder>(round)->full);
  CHECK(decode<RoundOrder>(round)->clock == clock);
  check_cut(round, decode<RoundOrder>);

  const Message chunk = encode(ChunkOrder{arc, 99, "key"});
  REQUIRE(decode<ChunkOrder>(chunk));
  CHECK(decode<ChunkOrder>(chunk)->start == "key");
  check_cut(chunk, decode<ChunkOrder>);

  const Message close = encode(CloseOrder{arc, 99});
  REQUIRE(decode<CloseOrder>(close));
  check_cut(close, decode<CloseOrder>);
  for (const Message* message : {&open, &round, &chunk, &close}) {
    CHECK(is_transfer_request(message->kind));
    CHECK(*transfer_arc(*message) == arc);
  }
  CHECK_FALSE(is_transfer_request(encode_reply<CloseOrder>(Status()).kind));
}

TEST_CASE("answers of transfers read as they were written", "[transfer]") {
  const Message opened = encode_reply<OpenOrder>(Opened{5, clock});
  REQUIRE(decode_reply<OpenOrder>(opened));
  CHECK(decode_reply<OpenOrder>(opened)->clock == clock);
  check_cut(opened, decode_reply<OpenOrder>);
  const Message round = encode_reply<RoundOrder>(Round{true, clock});
  REQUIRE(decode_reply<RoundOrder>(round));
  CHECK(decode_reply<RoundOrder>(round)->full_needed);
  check_cut(round, decode_reply<RoundOrder>);

  const Error error{ErrorCode::stale_epoch, "too old"};
  const auto failed = decode_reply<RoundOrder>(encode_reply<RoundOrder>(error));
  REQUIRE_FALSE(failed);
  CHECK(failed.error().code == ErrorCode::stale_epoch);
  CHECK(failed.error().message == "too old");
}

TEST_CASE("a chunk is checked from end to end", "[transfer]") {
  Chunk chunk;
  chunk.entries = {{"a", {}, 3}, {"b", {dot(n0, 4)}, 0}, {"c", {}, 2}};
  chunk.end = "d";
  chunk.records = SharedBytes(std::string("aaacc"));
  const Message message = encode_reply<ChunkOrder>(chunk);
  const Result<Chunk> back = decode_reply<ChunkOrder>(message);
  REQUIRE(back);
  REQUIRE(back->entries.size() == 3);
  CHECK(back->entries[1].names == DotSet{dot(n0, 4)});
  CHECK(back->records.view() == "aaacc");
  CHECK(back->end == "d");
  check_cut(message, decode_reply<ChunkOrder>);
  for (std::size_t at = 0; at < message.meta.size(); ++at) {
    Message flipped = message;
    flipped.meta[at] ^= 4;
    CHECK_FALSE(decode_reply<ChunkOrder>(flipped));
  }
  Message flipped = message;
  flipped.attachment = {SharedBytes(std::string("aaacd"))};
  CHECK_FALSE(decode_reply<ChunkOrder>(flipped));
}

TEST_CASE("a chunk whose keys are out of order or whose records are short is refused",
          "[transfer]") {
  Chunk chunk;
  chunk.records = SharedBytes(std::string("xy"));
  chunk.entries = {{"b", {}, 1}, {"a", {}, 1}};
  CHECK_FALSE(decode_reply<ChunkOrder>(encode_reply<ChunkOrder>(chunk)));
  chunk.entries = {{"a", {}, 1}, {"b", {}, 2}};
  CHECK_FALSE(decode_reply<ChunkOrder>(encode_reply<ChunkOrder>(chunk)));
  chunk.entries = {{"a", {}, 1}, {"b", {}, 1}};
  chunk.end = "b";
  CHECK_FALSE(decode_reply<ChunkOrder>(encode_reply<ChunkOrder>(chunk)));
  chunk.end = "c";
  CHECK(decode_reply<ChunkOrder>(encode_reply<ChunkOrder>(chunk)));
}

TEST_CASE("the messages of filtered streams survive encoding", "[transfer]") {
  constexpr ArcId some_arc{1, 3, 4};
  const SetDigest omitted{2, 77};
  const Opened opened{1, {}, {{"a", "", {dot(n0, 4)}}}};
  CHECK(decode_reply<OpenOrder>(encode_reply<OpenOrder>(opened))->record == opened.record);
  CHECK(decode<ChunkOrder>(encode(ChunkOrder{some_arc, 1, "a", 4096, true}))->filtered);
  CHECK(decode_reply<ChunkOrder>(encode_reply<ChunkOrder>(Chunk{{}, {}, {}, omitted}))->omitted ==
        omitted);
  const Message order = encode(SketchOrder{some_arc, 1, omitted, 32});
  CHECK(decode<SketchOrder>(order)->cells == 32);
  check_cut(order, decode<SketchOrder>);
  const SetSketch sketch{std::vector<SetSketch::Cell>(8, {5, 6})};
  CHECK(decode_reply<SketchOrder>(encode_reply<SketchOrder>(sketch))->cells == sketch.cells);
  CHECK(decode<LogOrder>(encode(LogOrder{some_arc, 1, dot(n0, 4)}))->after == dot(n0, 4));
  const LogPage page{{{dot(n0, 4), "key"}}, true};
  CHECK(decode_reply<LogOrder>(encode_reply<LogOrder>(page))->entries.at(0).data_key == "key");
}

TEST_CASE("a row of the archive decodes only as a whole", "[transfer]") {
  CHECK(decode<ChunkOrder>(encode(ChunkOrder{{1, 3, 4}, 1, "", 4096, false, true}))->archive);
  CHECK_FALSE(decode<ChunkOrder>(encode(ChunkOrder{{1, 3, 4}, 1, "", 4096, true, true})));
  const ArchiveRow row{{65535, 7, 1}, "b", 2, {{9, 1}, dot(n0, 4), 7, true}};
  const std::string key = encode_archive_key(row.key), value = encode_archive_value(row);
  const Result<ArchiveRow> decoded = decode_archive_row(key, value);
  REQUIRE(decoded.has_value());
  CHECK(encode_archive_key(decoded->key) == key);
  CHECK(encode_archive_value(*decoded) == value);
  for (std::size_t size = 0; size < key.size(); ++size)
    CHECK_FALSE(decode_archive_row(key.substr(0, size), value).has_value());
  for (std::size_t size = 0; size < value.size(); ++size)
    CHECK_FALSE(decode_archive_row(key, value.substr(0, size)).has_value());
  CHECK_FALSE(decode_archive_row(encode_archive_key({0, 8, 1}), value).has_value());
}

TEST_CASE("impossible sketches, ranges and log pages are rejected", "[transfer]") {
  for (const std::size_t cells : {std::size_t{0}, std::size_t{5}, SetSketch::cells_max + 4}) {
    CHECK_FALSE(decode<SketchOrder>(encode(SketchOrder{{1, 3, 4}, 1, {1, 1}, cells})));
    const SetSketch sketch{std::vector<SetSketch::Cell>(cells)};
    CHECK_FALSE(decode_reply<SketchOrder>(encode_reply<SketchOrder>(sketch)));
  }
  CHECK_FALSE(decode_reply<OpenOrder>(encode_reply<OpenOrder>(Opened{1, {}, {{"b", "a", {}}}})));
  CHECK_FALSE(decode_reply<LogOrder>(encode_reply<LogOrder>(LogPage{{}, true})));
  CHECK_FALSE(decode_reply<LogOrder>(encode_reply<LogOrder>(LogPage{{{Dot(), "key"}}})));
}

}  // namespace
}  // namespace ouro::kv::transfer_wire_test
