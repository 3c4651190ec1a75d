// The JSON of a request, read in place.
#pragma once

#include "dynamodb/error.hpp"
#include "json/json_tree.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::dynamodb {

constexpr std::size_t request_size_max = std::size_t{16} << 20;
/// Each level of an attribute value takes two.
constexpr std::size_t request_nesting_max = 80;

/// A value in a tree, which must outlive it, or an absent field. `null` counts as absent.
/// Iterating yields the fields of an object or the elements of an array, and nothing otherwise.
class Json {
 public:
  class Iterator {
   public:
    Iterator(const JsonTree* tree, JsonTree::Node node) : tree_(tree), node_(node) {}
    Json operator*() const { return {*tree_, node_}; }
    void operator++() { node_ = tree_->after(node_); }
    bool operator==(const Iterator&) const = default;

   private:
    const JsonTree* tree_;
    JsonTree::Node node_;
  };

  Json() = default;
  Json(const JsonTree& tree, JsonTree::Node node) : tree_(&tree), node_(node) {}

  explicit operator bool() const { return text().front() != 'n'; }
  bool is_object() const { return text().front() == '{'; }
  bool is_array() const { return text().front() == '['; }
  bool is_string() const { return text().front() == '"'; }

  /// As it is written.
  std::string_view text() const { return tree_ != nullptr ? tree_->text(node_) : "null"; }
  /// Of a field of an object.
  std::string name() const { return tree_->name(node_); }
  std::string_view quoted_name() const { return tree_->quoted_name(node_); }

  /// Absent unless this is an object with that field. Takes linear time, as size() does.
  Json operator[](std::string_view field) const;
  std::size_t size() const;
  bool empty() const { return begin() == end(); }
  Iterator begin() const { return {tree_, node_ + 1}; }
  Iterator end() const { return {tree_, tree_ != nullptr ? tree_->after(node_) : 1}; }

  // A SerializationException if the value is absent or has another type.
  Result<std::string> string() const;
  Result<bool> boolean() const;
  Result<std::int64_t> integer() const;
  /// That error. `expected` is, for example, "an object".
  Error mismatch(std::string_view expected) const;

 private:
  const JsonTree* tree_ = nullptr;
  JsonTree::Node node_ = 0;
};

/// Parses a body into `tree`, which borrows it, and returns its top-level object.
Result<Json> parse_request(std::string_view body, JsonTree& tree);

/// The beginning of a user's text, short enough for a message. It ends with a whole character.
std::string excerpt(std::string_view text);

}  // namespace ouro::dynamodb
