// What a conversion checks before it replaces a bucket.
#include "backup/operations/convert_checks.hpp"

#include "tests/support/catch.hpp"

namespace ouro::backup::convert_checks_test {
namespace {

constexpr WallTime minute = 60'000'000;

BackupRecord stored(std::string_view key, std::string_view bytes, WallTime expires = 0) {
  return {key, {RecordValue{"a/b", "", expires, bytes}}};
}

KeySurvey survey_of(const std::vector<BackupRecord>& records, KeyRules rules = {}) {
  KeySurvey survey(rules, 0);
  for (const BackupRecord& record : records) survey.add(record);
  return survey;
}

TEST_CASE("a copy matches in any order, but not with another key, value or lifetime") {
  const KeySurvey source = survey_of({stored("a", "1"), stored("b", "2", minute)});
  CHECK(source.matches(survey_of({stored("b", "2", minute + 1), stored("a", "1")}), 0));
  CHECK_FALSE(source.matches(survey_of({stored("c", "1"), stored("b", "2", minute)}), 0));
  CHECK_FALSE(source.matches(survey_of({stored("a", "1"), stored("b", "3", minute)}), 0));
  CHECK_FALSE(source.matches(survey_of({stored("a", "1"), stored("b", "2")}), 0));
}

TEST_CASE("a copy may lack only values that can have expired") {
  const KeySurvey source = survey_of({stored("a", "1", minute), stored("b", "2", 9 * minute)});
  const KeySurvey later = survey_of({stored("b", "2", 9 * minute)});
  CHECK_FALSE(source.matches(later, 0));
  CHECK(source.matches(later, minute));
  CHECK_FALSE(source.matches(survey_of({}), minute));
}

TEST_CASE("all keys that do not fit are counted, and a bounded number is named") {
  const KeyRules rules =
      key_rules(R"({"conflict":"lww"})", R"({"conflict":"strong","value_max":2})");
  std::vector<BackupRecord> records(500, stored("large", "123"));
  records.push_back(stored("fits", "12"));
  const std::vector<Obstacle> found = survey_of(records, rules).obstacles();
  REQUIRE(found.size() == 1);
  CHECK(found[0].count == 500);
  CHECK(found[0].examples == std::vector<std::string>(obstacle_examples_max, "large"));
}

TEST_CASE("a node needs disk space for its share of each further copy") {
  const ConversionState state{.disks = {{"n1", 2000, 1.0}, {"n2", 2000, 0.5}}};
  CHECK(cluster_obstacles(state, 1000, 1).empty());
  const std::vector<Obstacle> found = cluster_obstacles(state, 1000, 2);
  REQUIRE(found.size() == 1);
  CHECK(found[0].count == 1);
  CHECK(found[0].examples[0].starts_with("n1 "));
}

}  // namespace
}  // namespace ouro::backup::convert_checks_test
