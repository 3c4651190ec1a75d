#include "cluster/state/boot_numbers.hpp"

#include "base/random.hpp"
#include "cluster/state/command_codec.hpp"
#include "tests/cluster/state_fixture.hpp"

#include <limits>

namespace ouro::cluster::boot_numbers_test {
namespace {

using namespace testing;

constexpr std::uint64_t second = 1'000'000, year = second * 365 * 24 * 3600;
constexpr std::uint64_t today = 1'800'000'000 * second;

TEST_CASE("a restored directory passes every boot that came after its backup") {
  for (const std::uint64_t first_clock : {today, today + 30 * year, std::uint64_t{0}}) {
    CAPTURE(first_clock);
    BootHistory history;
    Boot boot = next_boot(1, first_clock, history);
    boot = next_boot(boot, today + 10 * second, history);
    BootHistory backup = history;
    const Boot backed_up = boot;
    for (const unsigned later : {20U, 30U, 40U})
      boot = next_boot(boot, today + later * second, history);
    CHECK(next_boot(backed_up, today + 42 * second, backup) > boot);
  }
}

TEST_CASE("no sequence of wrong clocks uses the boot numbers up") {
  SeededRandom random(1);
  BootHistory history;
  Boot boot = 1;
  constexpr Boot starts = 20'000;
  bool ascends = true;
  for (Boot start = 0; start < starts; ++start) {
    const Boot next = next_boot(boot, random.below(400 * year), history);
    ascends = ascends && next > boot;
    boot = next;
  }
  CHECK(ascends);
  CHECK(boot <= timed_boot_max + starts);
  CHECK(history.boots.size() == earlier_boots_max);
  CHECK(next_boot(7, std::numeric_limits<std::uint64_t>::max(), history) == 8);
}

TEST_CASE("a directory that never began the registered boot is denied, whatever its own") {
  State state = founded(3);
  done(state, SetFeatureLevel{2});
  done(state, Register{NodeId(1), registration(101, 500), {1, 500}});
  const Error why = refused(state, Register{NodeId(1), registration(101, 600), {1, 600}});
  CHECK(why.code == ErrorCode::denied);
  CHECK(why.message.contains("--from-backup"));
  // Boot 550 never registered.
  done(state, Register{NodeId(1), registration(101, 600), {1, 500, 550, 600}});
  // All that it remembers came after the registered one.
  done(state, Register{NodeId(1), registration(101, 900), {700, 800, 900}});
}

TEST_CASE("earlier boots are appended to the encoding of a registration") {
  const Command plain = command(Register{NodeId(1), registration(101, 9)});
  const Command listing = command(Register{NodeId(1), registration(101, 9), {1, 9}});
  CHECK(encode_command(listing) == encode_command(plain) + "\x02\x01\x09");
  const Result<Command> read = decode_command(encode_command(listing));
  REQUIRE(read);
  CHECK(std::get<Register>(read->body).earlier_boots == std::vector<Boot>{1, 9});
}

}  // namespace
}  // namespace ouro::cluster::boot_numbers_test
