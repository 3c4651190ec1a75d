// Whose fault it was that an arc did not come: another source helps against one that fails, against
// nothing else.
#include "tests/kv/transfer_steps.hpp"
#include "tests/support/catch.hpp"

#include <functional>
#include <optional>
#include <string>

namespace ouro::kv::transfer_failure_test {
namespace {

using namespace std::chrono_literals;

struct End {
  Result<Pulled> pulled;
  bool source_failed = false;
};

End pull(Transfer& t, Duration time = 1min) {
  bool source_failed = false;
  Result<Pulled> pulled =
      t.j().run(t.j().receiver().pull(t.j().order(source_a, time), &source_failed));
  return {std::move(pulled), source_failed};
}

std::optional<ErrorCode> no_sync(sim::Operation operation, const std::string&) {
  if (operation != sim::Operation::sync) return std::nullopt;
  return ErrorCode::io;
}

TEST_CASE("a source that does not answer has failed", "[transfer]") {
  Transfer t;
  t.a().kill();
  const End end = pull(t);
  CHECK_FALSE(end.pulled);
  CHECK(end.source_failed);
}

TEST_CASE("a source whose disk takes no writes has failed while it cannot tell its clock",
          "[transfer]") {
  Transfer t;
  fill(t.a(), 3);
  t.a().machine().disk().fail_when(no_sync);
  t.a().begin(t.a().home().writer().coordinate(t.a().write_of(1, "never durable")));
  t.scheduler.run_for(1s);
  const End end = pull(t);
  REQUIRE_FALSE(end.pulled);
  CHECK(end.pulled.error().code == ErrorCode::closed);
  CHECK(end.source_failed);
}

TEST_CASE("a source that sends damaged chunks only has failed", "[transfer]") {
  Transfer t;
  fill(t.a(), 3);
  t.a().on_answer = [](Message& message) {
    if (message.kind == kind(TransferKind::chunk_reply)) message.meta.back() ^= 1;
  };
  const End end = pull(t);
  REQUIRE_FALSE(end.pulled);
  CHECK(end.pulled.error().code == ErrorCode::corruption);
  CHECK(end.source_failed);
}

TEST_CASE("where the receiver's own disk fails the source has not", "[transfer]") {
  Transfer t;
  fill(t.a(), 3);
  t.j().machine().disk().fail_when(no_sync);
  const End end = pull(t);
  CHECK_FALSE(end.pulled);
  CHECK_FALSE(end.source_failed);
}

TEST_CASE("a source that had more to tell when the time was over has not failed", "[transfer]") {
  Transfer t(1, 1);
  for (unsigned key = 0; key < few; ++key) t.a().put(key, std::string(10'000, 'v'));
  t.j().kill();
  t.j().bytes_per_second = 20'000;
  t.j().start();
  t.scheduler.run_for(2s);
  const End end = pull(t, 5s);
  REQUIRE_FALSE(end.pulled);
  CHECK(end.pulled.error().code == ErrorCode::timeout);
  CHECK_FALSE(end.source_failed);
}

}  // namespace
}  // namespace ouro::kv::transfer_failure_test
