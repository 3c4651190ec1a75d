#include "kv/hints/hint_places.hpp"

#include "kv/hints/hint.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/samples.hpp"
#include "tests/kv/transfer_steps.hpp"

#include <string>

namespace ouro::kv::hint_places_test {
namespace {

constexpr std::uint32_t arcs = 16;

/// Keeps `count` hints, each of another dot, on tokens `step` apart.
void keep(engine::Db& db, NodeId target, ring::Token first, ring::Token step, unsigned count) {
  engine::Batch batch;
  for (unsigned i = 0; i < count; ++i) {
    Hint hint;
    hint.target = target;
    hint.data_key = data_key({first + i * step, "b", 1, "k"});
    hint.n = 3;
    hint.dot = dot(n0, i + 1);
    batch.put(hints_table, hint_key(hint), std::string("value"));
  }
  REQUIRE(db.commit_sync(std::move(batch), engine::Durability::os));
}

TEST_CASE("hints are counted where their keys lie on the ring") {
  Transfer t;
  const ring::Token width = ring::first_token(1, arcs);
  keep(t.a().db(), n1, 0, 1, 3);
  keep(t.a().db(), n1, ring::first_token(15, arcs), width / 4, 4);
  keep(t.a().db(), n2, ring::first_token(7, arcs), 1, 1);
  const auto found = hints_by_arc(t.a().db(), arcs, 1 << 16);
  REQUIRE(found);
  CHECK(*found == HintsByArc{{n1, {{0, 3}, {15, 4}}}, {n2, {{7, 1}}}});
}

TEST_CASE("of very many hints a part is read, and tells the rest") {
  Transfer t;
  const ring::Token width = ring::first_token(1, arcs);
  keep(t.a().db(), n1, ring::first_token(2, arcs), width / 1000, 1000);
  keep(t.a().db(), n1, ring::first_token(3, arcs), 0, 1000);  // of one key: nothing follows
  keep(t.a().db(), n2, ring::first_token(15, arcs), width / 1000, 1000);
  const auto found = hints_by_arc(t.a().db(), arcs, 100 * arcs);
  REQUIRE(found);
  CHECK(found->at(n1).at(2) > 900);
  CHECK(found->at(n1).at(2) < 1100);
  CHECK(found->at(n1).at(3) == 100);
  CHECK(found->at(n2).at(15) > 900);
}

}  // namespace
}  // namespace ouro::kv::hint_places_test
