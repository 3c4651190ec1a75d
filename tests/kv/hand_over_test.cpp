#include "kv/transfer/hand_over.hpp"

#include "kv/replica/homes.hpp"
#include "tests/kv/transfer_steps.hpp"

namespace ouro::kv::hand_over_test {
namespace {

/// Host a has a write, and asks b to take its arc.
struct HandOver : Transfer {
  HandOver() {
    a().fence.epoch = b().fence.epoch = 1;  // that of the view
    a().put(0, "v");
  }

  Status ask(ArcId arc, Epoch epoch) {
    Loop& loop = b().world().loop(0);
    Homes stores({{&loop, &b().home()}}, HomeMap(), 0);
    TransferHomes homes(stores, {{&b().source(), &b().receiver()}});
    Statistics statistics;
    const HandOverTarget heir{homes, statistics, std::make_shared<const cluster::View>(view()),
                              source_b};
    return b().run(answer_hand_over(heir, source_a, PullOrder{arc, NodeId(), epoch}));
  }
};

TEST_CASE("an owner says that an arc may be dropped once it has its writes") {
  HandOver t;
  REQUIRE(t.ask(arc1, 1));
  CHECK(t.b().values(0) == Values{"v"});
}

TEST_CASE("nobody takes an arc that it does not own by its own view") {
  HandOver t;
  const ArcId doubled{7, arc1.n, 2 * arc1.arc_count()};
  for (const Status& taken : {t.ask(doubled, 1), t.ask(other_n, 1), t.ask(arc1, 2)}) {
    REQUIRE(taken.has_error());
    CHECK(taken.error().code == ErrorCode::stale_epoch);
  }
}

}  // namespace
}  // namespace ouro::kv::hand_over_test
