#include "api/http/content_coding_stream.hpp"

#include "runtime/coroutine.hpp"
#include "sim/run.hpp"
#include "sim/scheduler.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <string>
#include <utility>
#include <vector>

namespace content_coding_stream_test {

using namespace ouro;
using namespace ouro::api;

namespace {

class Pieces final : public HttpBodySource {
 public:
  explicit Pieces(std::vector<std::string> pieces) : pieces_(std::move(pieces)) {}
  Task<Result<SharedBytes>> next() override {
    if (at_ == pieces_.size()) co_return SharedBytes();
    if (pieces_[at_] == "broken") co_return Error{ErrorCode::io, "broken"};
    co_return SharedBytes(pieces_[at_++]);
  }
  void stop(HttpStop) override { at_ = pieces_.size(); }

 private:
  std::vector<std::string> pieces_;
  std::size_t at_ = 0;
};

struct Packed {
  Packed(std::vector<std::string> pieces, Coding coding)
      : source(packed_stream(std::make_shared<Pieces>(std::move(pieces)), coding, Unsent(0))) {}

  template <class T>
  T run(Task<T> task) {
    auto result = sim::run(scheduler, life, std::move(task), std::chrono::hours(1));
    REQUIRE(result.has_value());
    return *std::move(result);
  }
  Result<SharedBytes> next() { return run(source->next()); }
  std::string all() {
    std::string bytes;
    for (;;) {
      const Result<SharedBytes> piece = next();
      REQUIRE(piece.has_value());
      if (piece->empty()) return bytes;
      bytes += piece->view();
    }
  }

  sim::Scheduler scheduler{1};
  sim::Life life = scheduler.new_life();
  std::shared_ptr<HttpBodySource> source;
};

}  // namespace

TEST_CASE("a stream unpacks to what was put in, small pieces and large") {
  const std::string large(1 << 20, 'x');
  for (const Coding coding : {Coding::gzip, Coding::zstd}) {
    Packed packed({"a", large, "event: put\n\n"}, coding);
    const std::string bytes = packed.all();
    CHECK(bytes.size() < 20'000);
    const auto text = packed.run(unpack(coding, SharedBytes(bytes), 2 << 20));
    REQUIRE(text.has_value());
    CHECK(text->view() == "a" + large + "event: put\n\n");
  }
}

TEST_CASE("each piece leaves at once") {
  for (const Coding coding : {Coding::gzip, Coding::zstd}) {
    Packed packed({"one", "two"}, coding);
    CHECK(!packed.next()->empty());
    CHECK(!packed.next()->empty());
    CHECK(!packed.next()->empty());  // the end that the packed form has
    CHECK(packed.next()->empty());
  }
}

TEST_CASE("a stream that breaks off does so packed, too") {
  Packed packed({"one", "broken"}, Coding::gzip);
  CHECK(packed.next().has_value());
  CHECK(!packed.next().has_value());
}

}  // namespace content_coding_stream_test
