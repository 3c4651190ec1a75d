// A read-only view of a JSON text, for finding a few values in it.
//
// Every write to an indexed bucket parses two values on each replica, so this parser copies nothing
// and allocates nothing for small texts. JsonValue is the editable copy of a tree.
#pragma once

#include <boost/container/small_vector.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::kv {

/// Borrows the text.
class JsonTree {
 public:
  /// A value. Nodes are numbered in the order of the text.
  using Node = std::uint32_t;
  static constexpr Node root = 0;

  /// Replaces the contents. Returns false if `text` is not one valid JSON value.
  bool parse(std::string_view text);
  /// The same with another limit than json_nesting_max.
  bool parse(std::string_view text, std::size_t nesting_max);
  /// The same, but the value must be an object.
  bool parse_object(std::string_view text) { return begins_object(text) && parse(text); }
  static bool begins_object(std::string_view text);
  /// Why and where parse() failed.
  std::string problem() const;
  bool is_nested_too_deeply() const { return exceeded_nesting_ != 0; }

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

 private:
  struct Entry {
    std::uint32_t begin = 0, end = 0;
    std::uint32_t name_begin = 0, name_size = 0;
    Node next = 0;  // the first node that is not inside this one
    bool name_has_escapes = false;
  };
  class Parser;

  std::string_view text_;
  const char* problem_ = "";
  std::uint32_t problem_offset_ = 0;
  std::uint32_t exceeded_nesting_ = 0;  // the limit, if that is the problem
  boost::container::small_vector<Entry, 48> nodes_;
};

/// The characters of a valid JSON string, which is given with its quotes. The result refers to
/// `quoted` or, if that has escapes, to `buffer`.
std::string_view json_characters(std::string_view quoted, std::string& buffer);

}  // namespace ouro::kv
