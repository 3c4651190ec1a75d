// The short form of fuzzing, for every build: each target is given whole inputs and damaged copies
// of them, always the same ones. libFuzzer, which looks for new ones, is the long form
// (`scripts/torture fuzz`).
//
// The targets check by themselves, and end the process if something is wrong; the sanitizers see
// what they cannot.
#include "base/random.hpp"
#include "cluster/swim/coding.hpp"
#include "tests/fuzz/engine_corpus.hpp"
#include "tests/support/catch.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

// Each is the LLVMFuzzerTestOneInput of its file, renamed by the build.
extern "C" {
int fuzz_engine_block(const std::uint8_t* data, std::size_t size);
int fuzz_engine_log(const std::uint8_t* data, std::size_t size);
int fuzz_engine_manifest(const std::uint8_t* data, std::size_t size);
int fuzz_engine_table(const std::uint8_t* data, std::size_t size);
int fuzz_frame(const std::uint8_t* data, std::size_t size);
int fuzz_http_codec(const std::uint8_t* data, std::size_t size);
int fuzz_liveness(const std::uint8_t* data, std::size_t size);
}

namespace ouro::short_test {
namespace {

using Target = int (*)(const std::uint8_t*, std::size_t);

std::string piece_of(const std::string& bytes, Random& random) {
  const std::size_t at = random.below(bytes.size() + 1);
  return bytes.substr(at, random.below(40));
}

/// What disks and strangers do to bytes; `other` is a further input.
void damage(std::string& bytes, const std::string& other, Random& random) {
  const std::size_t at = random.below(bytes.size() + 1);
  switch (random.below(6)) {
    case 0:
      bytes.resize(at);
      return;
    case 1:
      bytes.insert(at, piece_of(bytes, random));
      return;
    case 2:
      bytes.insert(at, piece_of(other, random));
      return;
    case 3:
      bytes.erase(at, 1 + random.below(8));
      return;
    case 4:
      bytes.replace(at, 4, std::string(4, random.one_in(2) ? '\xff' : '\0'));
      return;
    default:
      if (at < bytes.size()) bytes[at] = static_cast<char>(bytes[at] ^ (1 << random.below(8)));
  }
}

void run(Target target, const std::string& input) {
  target(reinterpret_cast<const std::uint8_t*>(input.data()), input.size());
}

void play(Target target, const std::vector<std::string>& inputs, int copies) {
  REQUIRE_FALSE(inputs.empty());
  SeededRandom random(1);
  for (const std::string& input : inputs) run(target, input);
  for (int i = 0; i < copies; ++i) {
    std::string input = inputs[random.below(inputs.size())];
    const std::string& other = inputs[random.below(inputs.size())];
    for (std::uint64_t hurts = 1 + random.below(4); hurts > 0; --hurts)
      damage(input, other, random);
    run(target, input);
  }
}

TEST_CASE("damaged files of the engine are refused or read, and harm nothing") {
  const auto corpus = engine::fuzz::engine_corpus();
  play(fuzz_engine_block, corpus.at("engine_block"), 3'000);
  play(fuzz_engine_log, corpus.at("engine_log"), 1'000);
  play(fuzz_engine_manifest, corpus.at("engine_manifest"), 1'000);
  play(fuzz_engine_table, corpus.at("engine_table"), 1'000);
}

TEST_CASE("whatever strangers send is refused or read, and harms nothing") {
  const std::string get = "GET /v1/kv/a/b?r=1 HTTP/1.1\r\nHost: x\r\nAccept: */*\r\n\r\n";
  const std::string put = "PUT /v1/kv/a/b HTTP/1.1\r\nHost: x\r\nContent-Length: 5\r\n\r\nhello";
  const std::string chunked =
      "POST /v1/batch HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
      "5\r\nhello\r\n3;x=y\r\nabc\r\n0\r\n\r\n";
  // The first byte of each input is a choice of the target's.
  play(fuzz_http_codec, {"\1" + get, "\7" + put, "\3" + chunked}, 3'000);
  play(fuzz_frame, {"\1" + get, "\x20" + put, std::string(64, '\0')}, 3'000);
  cluster::swim::Packet ping;
  ping.target = NodeId(1);
  for (const std::uint32_t id : {2, 3}) ping.records.emplace_back().id = NodeId(id);
  play(fuzz_liveness, {std::string(1, '\0') + encode(ping), std::string(30, '\0')}, 3'000);
}

}  // namespace
}  // namespace ouro::short_test
