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
  REQUIRE(decode_open(open));
  CHECK(decode_open(open)->epoch == 12);
  CHECK(decode_open(open)->arc_count == 256);
  check_cut(open, decode_open);

  const Message round = encode(RoundOrder{arc, 99, true, clock});
  REQUIRE(decode_round(round));
  CHECK(decode_round(round)->full);
  CHECK(decode_round(round)->clock == clock);
  check_cut(round, decode_round);

  const Message chunk = encode(ChunkOrder{arc, 99, "key"});
  REQUIRE(decode_chunk(chunk));
  CHECK(decode_chunk(chunk)->start == "key");
  check_cut(chunk, decode_chunk);

  const Message close = encode(CloseOrder{arc, 99});
  REQUIRE(decode_close(close));
  check_cut(close, decode_close);
  for (const Message* message : {&open, &round, &chunk, &close}) {
    CHECK(is_transfer_request(message->kind));
    CHECK(*transfer_arc(*message) == arc);
  }
  CHECK_FALSE(is_transfer_request(encode_close_reply().kind));
}

TEST_CASE("answers of transfers read as they were written", "[transfer]") {
  const Message opened = encode_reply(Result<Opened>(Opened{5, clock}));
  REQUIRE(decode_open_reply(opened));
  CHECK(decode_open_reply(opened)->clock == clock);
  check_cut(opened, decode_open_reply);
  const Message round = encode_reply(Result<Round>(Round{true, clock}));
  REQUIRE(decode_round_reply(round));
  CHECK(decode_round_reply(round)->full_needed);
  check_cut(round, decode_round_reply);

  const Error error{ErrorCode::stale_epoch, "too old"};
  const auto failed = decode_round_reply(encode_reply(Result<Round>(error)));
  REQUIRE_FALSE(failed);
  CHECK(failed.error().code == ErrorCode::stale_epoch);
  CHECK(failed.error().message == "too old");
}

TEST_CASE("a chunk is checked from end to end", "[transfer]") {
  Chunk chunk;
  chunk.entries = {{"a", {}, 3}, {"b", {dot(n0, 4)}, 0}, {"c", {}, 2}};
  chunk.end = "d";
  chunk.records = SharedBytes(std::string("aaacc"));
  const Message message = encode_reply(Result<Chunk>(chunk));
  const Result<Chunk> back = decode_chunk_reply(message);
  REQUIRE(back);
  REQUIRE(back->entries.size() == 3);
  CHECK(back->entries[1].names == DotSet{dot(n0, 4)});
  CHECK(back->records.view() == "aaacc");
  CHECK(back->end == "d");
  check_cut(message, decode_chunk_reply);
  for (std::size_t at = 0; at < message.meta.size(); ++at) {
    Message flipped = message;
    flipped.meta[at] ^= 4;
    CHECK_FALSE(decode_chunk_reply(flipped));
  }
  Message flipped = message;
  flipped.attachment = {SharedBytes(std::string("aaacd"))};
  CHECK_FALSE(decode_chunk_reply(flipped));
}

TEST_CASE("a chunk whose keys are out of order or whose records are short is refused",
          "[transfer]") {
  Chunk chunk;
  chunk.records = SharedBytes(std::string("xy"));
  chunk.entries = {{"b", {}, 1}, {"a", {}, 1}};
  CHECK_FALSE(decode_chunk_reply(encode_reply(Result<Chunk>(chunk))));
  chunk.entries = {{"a", {}, 1}, {"b", {}, 2}};
  CHECK_FALSE(decode_chunk_reply(encode_reply(Result<Chunk>(chunk))));
  chunk.entries = {{"a", {}, 1}, {"b", {}, 1}};
  chunk.end = "b";
  CHECK_FALSE(decode_chunk_reply(encode_reply(Result<Chunk>(chunk))));
  chunk.end = "c";
  CHECK(decode_chunk_reply(encode_reply(Result<Chunk>(chunk))));
}

TEST_CASE("the messages of filtered streams survive encoding", "[transfer]") {
  constexpr ArcId some_arc{1, 3, 4};
  const SetDigest omitted{2, 77};
  const Opened opened{1, {}, {{"a", "", {dot(n0, 4)}}}};
  CHECK(decode_open_reply(encode_reply(Result<Opened>(opened)))->record == opened.record);
  CHECK(decode_chunk(encode(ChunkOrder{some_arc, 1, "a", 4096, true}))->filtered);
  CHECK(decode_chunk_reply(encode_reply(Result<Chunk>(Chunk{{}, {}, {}, omitted})))->omitted ==
        omitted);
  const Message order = encode(SketchOrder{some_arc, 1, omitted, 32});
  CHECK(decode_sketch(order)->cells == 32);
  check_cut(order, decode_sketch);
  const SetSketch sketch{std::vector<SetSketch::Cell>(8, {5, 6})};
  CHECK(decode_sketch_reply(encode_reply(Result<SetSketch>(sketch)))->cells == sketch.cells);
  CHECK(decode_log(encode(LogOrder{some_arc, 1, dot(n0, 4)}))->after == dot(n0, 4));
  const LogPage page{{{dot(n0, 4), "key"}}, true};
  CHECK(decode_log_reply(encode_reply(Result<LogPage>(page)))->entries.at(0).data_key == "key");
}

TEST_CASE("a row of the archive decodes only as a whole", "[transfer]") {
  CHECK(decode_chunk(encode(ChunkOrder{{1, 3, 4}, 1, "", 4096, false, true}))->archive);
  CHECK_FALSE(decode_chunk(encode(ChunkOrder{{1, 3, 4}, 1, "", 4096, true, true})));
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
    CHECK_FALSE(decode_sketch(encode(SketchOrder{{1, 3, 4}, 1, {1, 1}, cells})));
    const SetSketch sketch{std::vector<SetSketch::Cell>(cells)};
    CHECK_FALSE(decode_sketch_reply(encode_reply(Result<SetSketch>(sketch))));
  }
  CHECK_FALSE(decode_open_reply(encode_reply(Result<Opened>(Opened{1, {}, {{"b", "a", {}}}}))));
  CHECK_FALSE(decode_log_reply(encode_reply(Result<LogPage>(LogPage{{}, true}))));
  CHECK_FALSE(decode_log_reply(encode_reply(Result<LogPage>(LogPage{{{Dot(), "key"}}}))));
}

}  // namespace
}  // namespace ouro::kv::transfer_wire_test
