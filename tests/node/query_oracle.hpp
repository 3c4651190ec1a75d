// Random documents and queries, and what a query must return. It shares no code with the product.
#pragma once

#include "base/random.hpp"

#include <nlohmann/json.hpp>

#include <optional>
#include <string>
#include <vector>

namespace ouro::node {

struct TestIndex {
  std::string name;
  std::vector<std::string>
      fields;  ///< Top-level names, or two below items. A leading '-' means descending.
  std::string delimiter{};
  std::string ignore_case{};  ///< A path.
};

/// Their fields are those of random_document().
const std::vector<TestIndex>& test_indexes();

/// From few values, so that conditions often match.
nlohmann::json random_field(const std::string& name, Random& random);
/// Has some of the fields a, b, tags and items.
nlohmann::json random_document(Random& random);
/// The body of a query, without a limit. Keys begin with "t0/" or "t1/".
nlohmann::json random_query(const TestIndex& index, Random& random);

/// A key's place in the result of a query.
struct Position {
  std::vector<nlohmann::json> values;  ///< One for each field of the index.
  std::string key;
};

/// Nothing if the key does not match. An index without fields stands for a scan.
std::optional<Position> position_of(const TestIndex& index, const nlohmann::json& query,
                                    const std::string& key, const nlohmann::json& document);
bool comes_before(const TestIndex& index, const nlohmann::json& query, const Position& a,
                  const Position& b);

/// Adds count, and some of sum, min, max and group_by.
void add_random_totals(nlohmann::json& query, Random& random);
/// What the query returns for these matches, without the members for paging.
nlohmann::json totals_of(const nlohmann::json& query, const std::vector<nlohmann::json>& documents);

}  // namespace ouro::node
