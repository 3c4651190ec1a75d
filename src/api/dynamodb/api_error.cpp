#include "api/dynamodb/api_error.hpp"

#include "api/http/json_text.hpp"
#include "api/strong/failure_problem.hpp"
#include "strong/request.hpp"

namespace ouro::api::ddb {
namespace {

std::string_view namespace_of(std::string_view type) {
  if (type == "ValidationException") return "com.amazon.coral.validate#";
  if (type == "SerializationException" || type == "UnknownOperationException")
    return "com.amazon.coral.service#";
  return "com.amazonaws.dynamodb.v20120810#";
}

}  // namespace

ApiError invalid(std::string message) { return {"ValidationException", std::move(message)}; }

ApiError invalid_parameter(std::string_view message) {
  return error_of(dynamodb::invalid_parameter(message));
}

ApiError malformed(std::string message) { return {"SerializationException", std::move(message)}; }

ApiError not_found(std::string message) {
  return {"ResourceNotFoundException", std::move(message)};
}

ApiError unavailable(std::string message) {
  return ApiError(problem_of(strong::Failure{strong::FailureCode::overloaded, std::move(message)}));
}

ApiError unknown_outcome(std::string message) {
  return ApiError(
      problem_of(strong::Failure{strong::FailureCode::timeout, std::move(message), true}));
}

ApiError corrupt_item() {
  return error_of(
      strong::Failure{strong::FailureCode::storage, "A stored value is not a valid item"});
}

ApiError error_of(const dynamodb::Error& error) { return {error.type, error.message}; }

bool is_outdated(const strong::Failure& failure) {
  using Code = strong::FailureCode;
  return !failure.indeterminate &&
         (failure.code == Code::no_table || failure.code == Code::index_building);
}

ApiError error_of(const strong::Failure& failure) {
  if (failure.indeterminate) return unknown_outcome(failure.detail);
  if (failure.code == strong::FailureCode::not_strong) return not_found();
  if (failure.code == strong::FailureCode::timeout || is_outdated(failure))
    return unavailable(failure.detail);
  Problem problem = problem_of(failure);
  if (problem.status >= 500) return ApiError(std::move(problem));
  return invalid(failure.detail);
}

std::string error_json(const ApiError& error) {
  std::string out = R"({"__type":")";
  out.append(namespace_of(error.type)).append(error.type).append(1, '"');
  // DynamoDB's service model capitalizes the member in these two, and typed SDKs read no other.
  const bool capitalized = error.type == "TransactionCanceledException" ||
                           error.type == "IdempotentParameterMismatchException";
  put_json_name(out, capitalized ? "Message" : "message");
  put_json_text(out, error.problem.detail);
  out.append(error.members).append(1, '}');
  return out;
}

}  // namespace ouro::api::ddb
