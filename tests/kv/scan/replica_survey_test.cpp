// Which replicas a scan may count as complete.
#include "kv/scan/replica_survey.hpp"

#include "cluster/state/state_view.hpp"
#include "kv/hints/hint.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/scan/coverage.hpp"
#include "kv/storage/tables.hpp"
#include "tests/kv/samples.hpp"
#include "tests/kv/transfer_steps.hpp"
#include "tests/support/catch.hpp"

namespace ouro::kv::replica_survey_test {
namespace {

constexpr NodeId first{1}, second{2}, third{3}, fallback{4}, other_fallback{5};

std::shared_ptr<const cluster::View> view_with(std::uint32_t nodes) {
  cluster::Settings settings;
  settings.cluster = 1;
  settings.arcs = 16;
  for (std::uint32_t i = 1; i <= nodes; ++i)
    settings.nodes.push_back({NodeId(i), "n" + std::to_string(i), "h", 1, 2, ""});
  return std::make_shared<const cluster::View>(cluster::view_of(*cluster::found(settings)));
}

Result<Backlog> silence() { return Error{ErrorCode::timeout, "silent"}; }

Coverage coverage_after(const ReplicaSurvey& survey) {
  return Coverage(ReplicaSelector(first, ReadDemand::range, [](NodeId) { return PeerStatus(); }),
                  view_with(5), survey);
}

Completeness verdict_of(const ReplicaSurvey& survey) {
  const ScanQuorums quorums{{{first, second, third}, 2}};
  return coverage_after(survey).judge(0, quorums, [](NodeId) { return true; });
}

TEST_CASE("a scan needs R replicas for which no node has hints") {
  ReplicaSurvey survey;
  survey.add(fallback, Backlog{{second}});
  CHECK(verdict_of(survey) == Completeness::complete);
  SECTION("another has hints waiting") { survey.add(other_fallback, Backlog{{third}}); }
  SECTION("another is down") { survey.add(third, silence()); }
  CHECK(verdict_of(survey) == Completeness::lacking);
}

TEST_CASE("each silent fallback node takes one more complete replica") {
  ReplicaSurvey survey;
  survey.add(fallback, silence());
  CHECK(verdict_of(survey) == Completeness::complete);
  SECTION("a second one") { survey.add(other_fallback, silence()); }
  SECTION("a replica is down too") { survey.add(third, silence()); }
  SECTION("a replica is incomplete") { survey.add(other_fallback, Backlog{{third}}); }
  SECTION("a hint is for a former replica") { survey.add(second, Backlog{{}, true}); }
  CHECK(verdict_of(survey) == Completeness::unknown);
}

TEST_CASE("a hint for a former replica is found behind hints for a current one") {
  const auto view = view_with(5);
  Transfer nodes;
  engine::Db& db = nodes.a().db();
  const auto keep = [&](ring::Arc arc, const std::string& bucket, std::size_t bytes) {
    Hint hint;
    hint.target = second;
    hint.data_key = data_key({ring::first_token(arc, 16), bucket, 0, "k"});
    hint.n = 3;
    hint.dot = dot(first, 1);
    hint.frame.live = {sibling(hint.dot, std::string(bytes, 'v'))};
    hint.frame.context.add(hint.dot);
    hint.frame.names = {hint.dot};
    engine::Batch batch;
    batch.put(hints_table, hint_key(hint), joined(encode_hint(hint)).view());
    const bool committed = db.commit_sync(std::move(batch), engine::Durability::memory).has_value();
    REQUIRE(committed);
  };
  const auto next_arc = [&](ring::Arc arc, bool replicated) {
    while (arc < 16 && view->replicas(arc, 3).contains(second) != replicated) ++arc;
    REQUIRE(arc < 16);
    return arc;
  };
  const auto is_misplaced = [&] {
    const Result<Backlog> backlog = read_backlog(db, *view, {"b"}, fallback);
    REQUIRE(backlog);
    CHECK(backlog->targets == std::vector{second});
    return backlog->misplaced;
  };
  const ring::Arc current = next_arc(0, true), former = next_arc(current, false);
  SECTION("of the same bucket") { keep(current, "b", 1); }
  SECTION("of another, beyond the bound") { keep(current, "other", backlog_bytes_max); }
  keep(former, "other", 1);
  CHECK_FALSE(is_misplaced());
  keep(former, "b", 1);
  CHECK(is_misplaced());
}

bool hides_put(const ReplicaSurvey& survey, std::uint32_t nodes, std::size_t votes) {
  const auto view = view_with(nodes);
  cluster::QuorumList put;
  put.replicas = view->replicas(0, 3).reads;
  put.votes = votes;
  return survey.may_hide_put(*view, "b", 0, put);
}

TEST_CASE("a delete may miss a put if the unheard holders make up its quorum") {
  const auto view = view_with(5);
  const auto replicas = view->replicas(0, 3).reads;
  const std::vector<NodeId> others = view->fallbacks(0, 3, {});
  ReplicaSurvey survey;
  survey.add_silent(others.at(0));
  CHECK_FALSE(hides_put(survey, 5, 2));
  SECTION("a replica is silent") { survey.add_silent(replicas[0]); }
  SECTION("another fallback node is silent") { survey.add_silent(others.at(1)); }
  SECTION("a replica has hints waiting") { survey.add(replicas[0], Backlog{{replicas[1]}}); }
  CHECK(hides_put(survey, 5, 2));
  CHECK_FALSE(hides_put(survey, 5, 3));
}

TEST_CASE("without fallback nodes, a delete can miss only the put of a minority") {
  ReplicaSurvey survey;
  survey.add(first, Backlog{{second, third}});
  CHECK_FALSE(hides_put(survey, 3, 2));
  CHECK(hides_put(survey, 3, 1));
}

TEST_CASE("all replicas are read beside a node that lags") {
  const ScanQuorums quorums{{{first, second, third}, 2}};
  ReplicaSurvey survey;
  survey.add(second, Backlog());
  CHECK(coverage_after(survey).choose(quorums).size() == 2);
  survey.add(third, Backlog{{}, false, true});
  CHECK(coverage_after(survey).choose(quorums).size() == 3);
  CHECK(verdict_of(survey) == Completeness::complete);
}

TEST_CASE("no node is surveyed where all are replicas, and only a few for a partition") {
  const auto surveyed = [](std::uint32_t nodes, std::optional<ring::Arc> partition) {
    const auto view = view_with(nodes);
    return nodes_to_survey(*view, 3, view->by_region(view->replicas(0, 3).reads), partition).size();
  };
  CHECK(surveyed(3, std::nullopt) == 0);
  CHECK(surveyed(16, std::nullopt) == 16);
  CHECK(surveyed(16, 0) == 11);
}

}  // namespace
}  // namespace ouro::kv::replica_survey_test
