// The errors of the DynamoDB API, and which of them a failure of a strong bucket becomes. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "base/result.hpp"
#include "dynamodb/error.hpp"

#include <boost/system/result.hpp>

#include <string>
#include <string_view>
#include <utility>

namespace ouro::strong {
struct Failure;
}

namespace ouro::api::ddb {

struct ApiError {
  ApiError() = default;
  /// A 400 of DynamoDB's own. `name`, such as "ResourceInUseException", has static storage.
  ApiError(std::string_view name, std::string message)
      : type(name), problem(400, {}, std::move(message)) {}
  /// A denial or a server error, whose name follows from its status.
  explicit ApiError(Problem cause) : problem(std::move(cause)) {}

  std::string_view type{};
  Problem problem;        ///< Its `detail` is the message.
  std::string members{};  ///< Further members of the body, each after a comma.
};

template <class T>
using Expected = boost::system::result<T, ApiError>;

/// ValidationException.
ApiError invalid(std::string message);
/// The same, after "One or more parameter values were invalid: ".
ApiError invalid_parameter(std::string_view message);
/// SerializationException: the body is not JSON of the operation's shape.
ApiError malformed(std::string message);
/// ResourceNotFoundException.
ApiError not_found(std::string message = "Requested resource not found");
/// 503: certainly not applied. SDKs retry.
ApiError unavailable(std::string message);
/// 500: the request may or may not take effect. SDKs retry.
ApiError unknown_outcome(std::string message);

/// 500: a stored value is not an item.
ApiError corrupt_item();

ApiError error_of(const dynamodb::Error& error);
/// An unknown outcome is never a 4xx.
ApiError error_of(const strong::Failure& failure);
/// Whether a shard did nothing because it has another definition of a table than this node.
bool is_outdated(const strong::Failure& failure);

/// The body of an error that has a `type`.
std::string error_json(const ApiError& error);

#if __has_include(<boost/system/unwrap_and_invoke.hpp>)  // Boost 1.91
using ouro::throw_exception_from_error;
#endif

}  // namespace ouro::api::ddb
