// What does the JSON object that a client sent say?
//
// For the files that read bodies only.
#pragma once

#include "api/http/json_body.hpp"
#include "api/http/problem.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// An object read member by member; the first thing that is wrong is kept. A member that nobody
/// asked for is wrong too: a misspelt one that is ignored could cost data.
class JsonReader {
 public:
  /// Takes one item of the top-level array `list`. A problem ends the parsing.
  using ItemHandler =
      std::function<std::optional<Problem>(const std::string& list, nlohmann::json item)>;

  explicit JsonReader(std::string_view body, const JsonLimits& limits = {});
  /// For large bodies. The items of top-level arrays go to `on_item` as they are parsed, and those
  /// arrays stay empty. Each item has the default limits.
  JsonReader(std::string_view body, const ItemHandler& on_item);
  explicit JsonReader(nlohmann::json object);
  /// Reads an object of `tree`, without the members for which `takes` returns true. Numbers other
  /// than 64-bit integers keep their text, as binary values.
  JsonReader(
      const JsonTree& tree, JsonTree::Node object,
      const std::function<bool(std::string_view name, JsonTree::Node member)>& takes = nullptr);

  /// Is there a member of that name? It is known then.
  bool has(const char* name);
  /// The same, and returns the member. Null if it is absent.
  const nlohmann::json* find(const char* name);
  /// Accepts the member without reading it, and does not offer it as valid in errors.
  void ignore(const char* name) { ignored_.insert(name); }
  /// Adds the members of `others` that the object lacks.
  void inherit(const nlohmann::json& others);
  /// From now on, a member that is null counts as absent. Its name must still be known.
  void skip_nulls() { skips_nulls_ = true; }
  /// Is it that string?
  bool is_text(const char* name, std::string_view text);

  // Each notes what is wrong, and gives something harmless then.
  std::string text(const char* name);
  bool flag(const char* name);  ///< False if it is absent.
  std::uint64_t number(const char* name);
  std::vector<std::string> texts(const char* name);
  // These two move the member's contents out, so each member can be read once.
  nlohmann::json object(const char* name);
  std::vector<nlohmann::json> objects(const char* name);  ///< None if it is absent.

  void fail(std::string detail);
  void fail(Problem problem);

  /// After everything was read: what is wrong, if anything is. Code bad_body, unless fail() said
  /// otherwise.
  std::optional<Problem> problem();

 private:
  nlohmann::json copy_of(const JsonTree& tree, JsonTree::Node node, bool exact_numbers);
  std::string members() const;

  nlohmann::json object_;
  std::set<std::string, std::less<>> known_;
  std::set<std::string, std::less<>> ignored_;
  std::optional<Problem> problem_;
  bool skips_nulls_ = false;
};

}  // namespace ouro::api
