#include "tests/node/query_oracle.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

// NOLINTBEGIN(misc-no-recursion): generated values and conditions are shallow.
namespace ouro::node {
namespace {

using nlohmann::json;

json random_scalar(const std::string& name, Random& random) {
  constexpr std::array words{"", "x", "xy", "y", "X"};
  if (random.one_in(12)) return random.one_in(2) ? json() : json(random.one_in(2));
  if (name.ends_with("b") ? !random.one_in(6) : random.one_in(8))
    return words.at(random.below(words.size()));
  return static_cast<int>(random.below(4)) - 1;
}

int type_rank(const json& value) {
  return value.is_null() ? 0 : value.is_boolean() ? 1 : value.is_number() ? 2 : 3;
}

bool is_less(const json& a, const json& b) {
  return type_rank(a) != type_rank(b) ? type_rank(a) < type_rank(b) : a < b;
}

/// "X" is the only word with a capital.
json lower_case(json value) {
  if (!value.is_structured()) return value == "X" ? json("x") : value;
  for (json& each : value) each = lower_case(each);
  return value;
}

/// The operators that one value must satisfy together.
json value_operators(const json& condition) {
  if (!condition.is_object()) return json{{"eq", condition}};
  json operators = condition;
  for (const char* const other : {"ne", "exists", "element"}) operators.erase(other);
  return operators;
}

bool satisfies(const json& value, const json& operators) {
  for (const auto& [op, operand] : operators.items()) {
    if (op == "in") {
      if (std::find(operand.begin(), operand.end(), value) == operand.end()) return false;
      continue;
    }
    if (value.is_object() || type_rank(value) != type_rank(operand)) return false;
    const bool less = is_less(value, operand), greater = is_less(operand, value);
    const bool holds = op == "eq"    ? !less && !greater
                       : op == "gt"  ? greater
                       : op == "gte" ? !less
                       : op == "lt"  ? less
                       : op == "lte"
                           ? !greater
                           : value.get<std::string>().starts_with(operand.get<std::string>());
    if (!holds) return false;
  }
  return true;
}

/// Appends the scalars and objects at the path. Returns whether it exists.
bool collect(const json& value, const std::string& path, std::vector<json>& found) {
  const std::string name = path.substr(0, path.find('.'));
  const std::string rest = path.substr(std::min(path.size(), name.size() + 1));
  bool exists = path.empty();
  if (value.is_array() && name == "1") return value.size() > 1 && collect(value[1], rest, found);
  if (value.is_array()) {
    for (const json& each : value) exists = collect(each, path, found) || exists;
  } else if (path.empty()) {
    found.push_back(value);
  } else if (value.contains(name)) {
    exists = collect(value.at(name), rest, found);
  }
  return exists;
}

/// By which a document is sorted and grouped.
std::vector<json> sort_values(const json& document, const std::string& path) {
  std::vector<json> values;
  collect(document, path, values);
  std::erase_if(values, [](const json& value) { return value.is_object(); });
  if (values.empty()) values.emplace_back();
  return values;
}

bool matches_all(const json& object, const json& where, const std::string& folded);

bool matches_one(const json& object, const std::string& path, json condition,
                 const std::string& folded) {
  if (condition.is_array()) {
    const auto holds = [&](const json& each) { return matches_all(object, each, folded); };
    return path == "any" ? std::any_of(condition.begin(), condition.end(), holds)
                         : std::all_of(condition.begin(), condition.end(), holds);
  }
  if (path == folded) condition = lower_case(condition);
  std::vector<json> values;
  const bool exists = collect(path == folded ? lower_case(object) : object, path, values);
  if (values.empty()) values.emplace_back();
  if (condition.contains("exists") && condition.at("exists") != exists) return false;
  if (condition.contains("ne") && std::count(values.begin(), values.end(), condition.at("ne")) > 0)
    return false;
  const std::string inner = folded.starts_with(path + ".") ? folded.substr(path.size() + 1) : "";
  return std::ranges::any_of(values, [&](const json& value) {
    if (!condition.contains("element")) return satisfies(value, value_operators(condition));
    return value.is_object() && matches_all(value, condition.at("element"), inner);
  });
}

bool matches_all(const json& object, const json& where, const std::string& folded) {
  for (const auto& [path, condition] : where.items())
    if (!matches_one(object, path, condition, folded)) return false;
  return true;
}

/// Those that choose among the values of an indexed field.
json sort_operators(const json& where, const std::string& path) {
  if (path.starts_with("items.") && where.contains("items")) {
    json inner = sort_operators(where.at("items").at("element"), path.substr(6));
    if (!satisfies(json(), inner)) return inner;
  }
  return where.contains(path) ? value_operators(where.at(path)) : json::object();
}

std::string field_name(const std::string& field) { return field.substr(field[0] == '-' ? 1 : 0); }

bool runs_down(const json& query, const std::string& field) {
  return (field[0] == '-') != query.value("reverse", false);
}

/// The document's entries in the index.
std::vector<std::vector<json>> entries_in(const TestIndex& index, const json& document) {
  std::vector<json> parts;
  if (!index.fields.empty() && index.fields.front().starts_with("items."))
    for (const json& item : document.value("items", json::array()))
      parts.push_back(json{{"items", item}});
  if (parts.empty()) parts.push_back(document);
  std::vector<std::vector<json>> all;
  for (const json& part : parts) {
    std::vector<std::vector<json>> entries(1);
    for (const std::string& field : index.fields) {
      const std::string path = field_name(field);
      std::vector<std::vector<json>> longer;
      for (const json& value : sort_values(part, path))
        for (const std::vector<json>& entry : entries)
          longer.emplace_back(entry).push_back(path == index.ignore_case ? lower_case(value)
                                                                         : value);
      entries.swap(longer);
    }
    all.insert(all.end(), entries.begin(), entries.end());
  }
  return all;
}

json random_condition(const std::string& name, Random& random) {
  constexpr std::array operators{"eq", "gt", "gte", "lt", "lte", "ne"};
  if (random.one_in(3)) return random_scalar(name, random);
  json condition = json::object();
  if (name.ends_with("b") && random.one_in(3)) condition["prefix"] = random.one_in(2) ? "x" : "";
  if (random.one_in(8)) condition["exists"] = !random.one_in(3);
  if (random.one_in(3))
    for (int i = 0; i < 3; ++i) condition["in"].push_back(random_scalar(name, random));
  while (condition.empty() || random.one_in(4))
    condition[operators.at(random.below(operators.size()))] = random_scalar(name, random);
  return condition;
}

json random_element_condition(Random& random) {
  json inner = json::object();
  for (const char* const name : {"a", "b"})
    if (!random.one_in(4)) inner[name] = random_condition(name, random);
  return json{{"element", inner}};
}

const char* random_path(Random& random) {
  constexpr std::array paths{"a", "b", "tags", "tags.1", "items.a", "items.b"};
  return paths.at(random.below(paths.size()));
}

/// For any or all.
json random_alternatives(Random& random) {
  json list = json::array();
  while (list.size() < 2) {
    const char* const path = random_path(random);
    list.push_back(json{{path, random_condition(path, random)}});
  }
  return list;
}

json empty_totals(const json& query) {
  json totals{{"count", 0}};
  for (const std::string name : {"sum", "min", "max"})
    if (query.contains(name)) totals[name] = name == "sum" ? json(0) : json();
  return totals;
}

void add_values(json& total, const std::string& name, const std::vector<json>& values) {
  for (const json& value : values) {
    if (name == "sum") {
      if (value.is_number()) total = total.get<int>() + value.get<int>();
    } else if (!value.is_null() && (total.is_null() || is_less(value, total) == (name == "min"))) {
      total = value;
    }
  }
}

using ValueOrder = bool (*)(const json&, const json&);
using GroupMap = std::map<json, json, ValueOrder>;

void add_to_groups(GroupMap& groups, const json& query, const json& document) {
  const auto by = query.at("group_by").get<std::string>();
  const auto groups_of = [&](const json& part) {
    const std::vector<json> values = sort_values(part, by);
    for (const json& value : values) groups.try_emplace(value, empty_totals(query));
    return std::set<json>(values.begin(), values.end());
  };
  for (const json& group : groups_of(document))
    groups.at(group)["count"] = groups.at(group).at("count").get<int>() + 1;
  for (const std::string name : {"sum", "min", "max"}) {
    if (!query.contains(name)) continue;
    const auto path = query.at(name).get<std::string>();
    std::vector<json> parts(1, document);
    if (by.starts_with("items.") && path.starts_with("items.")) {
      parts.clear();
      for (const json& item : document.value("items", json::array()))
        if (item.contains(path.substr(6))) parts.push_back(json{{"items", item}});
    }
    for (const json& part : parts)
      for (const json& group : groups_of(part))
        add_values(groups.at(group).at(name), name, sort_values(part, path));
  }
}

}  // namespace

const std::vector<TestIndex>& test_indexes() {
  static const std::vector<TestIndex> indexes{{"main", {"a", "-b"}},
                                              {"tags", {"-tags", "a"}},
                                              {"tenant", {"b", "tags"}, "/"},
                                              {"lines", {"items.b", "-items.a"}, "", "items.b"}};
  return indexes;
}

json random_field(const std::string& name, Random& random) {
  if (name == "a" && random.one_in(12)) return json{{"x", 1}};
  if (name == "a" || name == "b") return random_scalar(name, random);
  json list = json::array();
  for (std::uint64_t left = random.below(4); left > 0; --left) {
    list.push_back(name == "tags" ? random_scalar(name, random) : json::object());
    for (const char* const member : {"a", "b"})
      if (name == "items" && !random.one_in(6)) list.back()[member] = random_scalar(member, random);
  }
  return list;
}

json random_document(Random& random) {
  json document = json::object();
  for (const char* const name : {"a", "b", "tags", "items"})
    if (!random.one_in(8)) document[name] = random_field(name, random);
  return document;
}

json random_query(const TestIndex& index, Random& random) {
  json where = json::object();
  if (random.one_in(index.name == "lines" ? 3 : 12))
    where["items"] = random_element_condition(random);
  for (const std::string& field : index.fields)
    if (random.one_in(3) == where.contains("items"))
      where[field_name(field)] = random_condition(field_name(field), random);
  if (index.fields.empty() || random.one_in(6)) where["a"] = random_condition("a", random);
  if (random.one_in(5)) {
    where["any"] = random_alternatives(random);
    if (random.one_in(2)) where["any"].back() = json{{"all", random_alternatives(random)}};
  }
  json query{{"where", where}};
  if (random.one_in(3)) query["reverse"] = true;
  if (!index.delimiter.empty() || (index.fields.empty() && random.one_in(2)))
    query["prefix"] = random.one_in(2) ? "t0/" : "t1/";
  return query;
}

void add_random_totals(json& query, Random& random) {
  query["count"] = true;
  for (const char* const name : {"sum", "min", "max", "group_by"})
    if (random.one_in(2)) query[name] = random_path(random);
}

json totals_of(const json& query, const std::vector<json>& documents) {
  json totals = empty_totals(query);
  totals["count"] = documents.size();
  GroupMap groups(is_less);
  for (const json& document : documents) {
    for (const char* const name : {"sum", "min", "max"})
      if (query.contains(name))
        add_values(totals.at(name), name, sort_values(document, query.at(name).get<std::string>()));
    if (query.contains("group_by")) add_to_groups(groups, query, document);
  }
  if (query.contains("group_by")) totals["groups"] = json::array();
  for (auto& [value, group] : groups) {
    group["value"] = value;
    totals["groups"].push_back(group);
  }
  return totals;
}

std::optional<Position> position_of(const TestIndex& index, const json& query,
                                    const std::string& key, const json& document) {
  if (!document.is_object() || !key.starts_with(query.value("prefix", ""))) return std::nullopt;
  if (!matches_all(document, query.at("where"), index.ignore_case)) return std::nullopt;
  // If no one element satisfies the conditions of both fields, the first field decides.
  std::optional<Position> first;
  for (std::size_t tested = index.fields.size(); !first; --tested)
    for (const std::vector<json>& entry : entries_in(index, document)) {
      bool fits = true;
      for (std::size_t i = 0; i < tested; ++i) {
        const std::string path = field_name(index.fields[i]);
        const json operators = sort_operators(query.at("where"), path);
        fits = fits &&
               satisfies(entry[i], path == index.ignore_case ? lower_case(operators) : operators);
      }
      const Position position{entry, key};
      if (fits && (!first || comes_before(index, query, position, *first))) first = position;
    }
  return first;
}

bool comes_before(const TestIndex& index, const json& query, const Position& a, const Position& b) {
  for (std::size_t i = 0; i < index.fields.size(); ++i)
    if (a.values[i] != b.values[i])
      return is_less(a.values[i], b.values[i]) != runs_down(query, index.fields[i]);
  return query.value("reverse", false) ? b.key < a.key : a.key < b.key;
}

}  // namespace ouro::node
// NOLINTEND(misc-no-recursion)
