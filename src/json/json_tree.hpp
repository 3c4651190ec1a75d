// The JSON parser of request bodies and stored values. It gives a read-only view of the text.
//
// Every write to an indexed bucket parses two values on each replica, so this parser copies nothing
// and allocates nothing for small texts. JsonValue is the editable copy of a tree.
#pragma once

#include "json/json_string.hpp"

#include <boost/container/small_vector.hpp>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

namespace ouro {

/// Of objects and arrays together.
constexpr std::size_t json_nesting_max = 64;

/// The limits are enforced while the text is read, so they bound the tree's memory.
struct JsonOptions {
  std::size_t nesting_max = json_nesting_max;
  /// Every string, number, literal, object and array is one value.
  std::size_t values_max = std::numeric_limits<std::uint32_t>::max();
  /// Accepts repeated names and a byte order mark, and ends the text at a NUL after the value.
  bool lenient = false;
};

/// Borrows the text.
class JsonTree {
 public:
  /// A value. Nodes are numbered in the order of the text.
  using Node = std::uint32_t;
  static constexpr Node root = 0;

  enum class Fault : std::uint8_t { syntax, nesting, values, item_values, stopped };
  /// Takes an element of the array `list`. It may read the element and the name of the array.
  /// Returning false stops the parser.
  using ItemHandler = std::function<bool(Node list, Node item)>;

  /// Replaces the contents. Returns false if `text` is not one valid JSON value.
  bool parse(std::string_view text, const JsonOptions& options = {});
  /// The same for a large object. The elements of its arrays go to `on_item` as they are parsed and
  /// are not kept. JsonOptions::values_max applies to each of them separately.
  bool parse_items(std::string_view text, const JsonOptions& options, const ItemHandler& on_item);
  /// As parse(), but the value must be an object.
  bool parse_object(std::string_view text) { return begins_object(text) && parse(text); }
  static bool begins_object(std::string_view text);
  /// Why and where parse() failed.
  std::string problem() const;
  Fault fault() const { return fault_; }
  std::size_t problem_offset() const { return problem_offset_; }

  /// The value as it is written.
  std::string_view text(Node node) const {
    return text_.substr(nodes_[node].begin, nodes_[node].end - nodes_[node].begin);
  }
  bool is_object(Node node) const { return text_[nodes_[node].begin] == '{'; }
  bool is_array(Node node) const { return text_[nodes_[node].begin] == '['; }
  bool is_string(Node node) const { return text_[nodes_[node].begin] == '"'; }
  bool is_scalar(Node node) const { return !is_object(node) && !is_array(node); }

  /// Calls `visit(child)` for the members of an object or the elements of an array, in order.
  template <class Visit>
  // NOLINTNEXTLINE(misc-no-recursion): the depth is limited to json_nesting_max.
  void for_each_child(Node parent, const Visit& visit) const {
    for (Node child = parent + 1; child < nodes_[parent].next; child = nodes_[child].next)
      visit(child);
  }
  /// The first node that is not inside `node`: its next sibling, if it has one.
  Node after(Node node) const { return nodes_[node].next; }
  std::optional<Node> member(Node object, std::string_view name) const;
  /// The name of a member as it is written, in quotes.
  std::string_view quoted_name(Node member) const {
    return text_.substr(nodes_[member].name_begin, nodes_[member].name_size);
  }
  std::string name(Node member) const;
  /// The decoded name. It refers to the text or, if it has escapes, to `buffer`.
  std::string_view name(Node member, std::string& buffer) const {
    const Entry& entry = nodes_[member];
    if (entry.name_has_escapes) return json_characters(quoted_name(member), buffer);
    return {text_.data() + entry.name_begin + 1, entry.name_size - 2};
  }
  /// Whether a string differs from the text between its quotes.
  bool has_escapes(Node node) const { return nodes_[node].has_escapes; }

 private:
  struct Entry {
    std::uint32_t begin = 0, end = 0;
    std::uint32_t name_begin = 0, name_size = 0;
    Node next = 0;  // the first node that is not inside this one
    bool name_has_escapes = false, has_escapes = false;
  };
  class Parser;

  std::string_view text_;
  const char* problem_ = "";
  std::uint32_t problem_offset_ = 0;
  Fault fault_ = Fault::syntax;
  std::size_t exceeded_limit_ = 0;
  boost::container::small_vector<Entry, 48> nodes_;
};

}  // namespace ouro
