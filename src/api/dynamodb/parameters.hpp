// Reads and validates the parameters of a DynamoDB request. Pure.
//
// DynamoDB reports all violated constraints of a request together. So an accessor notes what is
// wrong and returns an empty value, and the operation calls error() once it has read everything:
//
//   in.allow({"TableName", "Limit"});
//   const std::string table = in["TableName"].required().resource_name();
//   const std::optional<std::int64_t> limit = in["Limit"].integer(1, 100);
//   if (auto error = in.error()) return *error;
#pragma once

#include "api/dynamodb/api_error.hpp"
#include "dynamodb/json.hpp"
#include "json/json_tree.hpp"

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api::ddb {

class RequestBody;

/// A value of the request, which may be absent. `null` counts as absent. Borrows its RequestBody.
class Parameter {
 public:
  using Names = std::initializer_list<std::string_view>;
  static constexpr std::size_t unbounded = std::numeric_limits<std::size_t>::max();

  /// Whether it is present.
  explicit operator bool() const { return present_; }
  /// A member of an object. `name` must outlive the result.
  Parameter operator[](std::string_view name) const;
  /// Notes its absence, unless the object around it is absent too.
  Parameter required() const;
  /// Notes members other than these, so that no option is ignored.
  void allow(Names names, Names more = {}) const;

  /// A string of `least` to `most` characters.
  std::string text(std::size_t least = 0, std::size_t most = unbounded) const;
  /// The name of a table or an index.
  std::string resource_name() const;
  /// The name of a table, which may be given by its ARN.
  std::string table_name() const;
  /// Notes if `table` is the ARN of a table in another bucket.
  void check_account(std::string_view table) const;
  /// The one of `choices` that the string equals.
  std::string_view choice(Names choices) const;
  std::optional<bool> boolean() const;
  std::optional<std::int64_t> integer(
      std::int64_t least, std::int64_t most = std::numeric_limits<std::int64_t>::max()) const;
  /// The `least` to `most` elements of an array.
  std::vector<Parameter> elements(std::size_t least, std::size_t most) const;
  /// The `least` to `most` members of an object.
  std::vector<Parameter> members(std::size_t least, std::size_t most) const;
  /// The number of its elements or members.
  std::size_t size() const;
  /// Its name in the object around it. It must be present.
  std::string name() const;

  /// Notes that it does not satisfy `constraint`, such as "Member must not be null".
  void violates(std::string_view constraint) const;
  /// What has been noted anywhere in the request.
  std::optional<ApiError> error() const;

  dynamodb::Json json() const {
    return present_ ? dynamodb::Json(tree(), node_) : dynamodb::Json();
  }

 private:
  friend class RequestBody;
  Parameter(RequestBody& body, JsonTree::Node node);

  const JsonTree& tree() const;
  /// Whether it is present and begins with `first`. Notes another type.
  bool is(char first, std::string_view type) const;
  void note_type(std::string_view type) const;
  bool check_length(std::size_t length, std::size_t least, std::size_t most) const;
  void check_name(std::string_view name) const;
  std::vector<Parameter> children(std::size_t least, std::size_t most) const;
  std::string path() const;

  RequestBody* body_;
  JsonTree::Node node_;         // of the object around it, if `missing_` is set
  std::string_view missing_{};  // the name of a member that the object lacks
  bool present_;
  bool orphan_ = false;  // the object around it is absent
};

/// A parsed body, and the errors noted in it. Borrows the text and the bucket's name.
class RequestBody {
 public:
  explicit RequestBody(std::string_view bucket) : bucket_(bucket) {}

  std::optional<ApiError> parse(std::string_view text);
  /// After a successful parse().
  Parameter root() { return {*this, JsonTree::root}; }

 private:
  friend class Parameter;

  std::string_view bucket_;
  JsonTree tree_;
  std::optional<ApiError> fatal_;  // the first wrong type, unknown member or foreign ARN
  std::vector<std::string> violations_;
};

/// A bucket is an account, whose number is derived from its name.
[[nodiscard]] std::string table_arn(std::string_view bucket, std::string_view table);
/// The table that an ARN names. Any other text is returned as it is.
std::string_view without_arn(std::string_view table);
bool is_resource_name(std::string_view name);

}  // namespace ouro::api::ddb
