// The errors of the DynamoDB API.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace ouro::dynamodb {

/// A request that DynamoDB would reject with status 400.
struct Error {
  Error() = default;
  Error(std::string_view exception, std::string text) : type(exception), message(std::move(text)) {}

  std::string_view type{};  ///< The name of the exception. It refers to a literal.
  std::string message{};
};

template <class T>
using Result = boost::system::result<T, Error>;
using Status = Result<void>;

inline Error validation_error(std::string message) {
  return {"ValidationException", std::move(message)};
}
inline Error invalid_parameter(std::string_view reason) {
  return validation_error(
      std::string("One or more parameter values were invalid: ").append(reason));
}
/// The body is not JSON, or a field has the wrong JSON type.
inline Error serialization_error(std::string message) {
  return {"SerializationException", std::move(message)};
}

#if __has_include(<boost/system/unwrap_and_invoke.hpp>)  // Boost 1.91
using ouro::throw_exception_from_error;
#endif

}  // namespace ouro::dynamodb
