#include "api/http/aws_response.hpp"

#include "api/http/json_text.hpp"
#include "api/http/text.hpp"

#include <zlib.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace {

struct AwsErrorType {
  unsigned status;
  std::string_view name;
};

AwsErrorType aws_type_of(const Problem& problem, bool retried) {
  constexpr std::string_view internal = "com.amazonaws.dynamodb.v20120810#InternalServerError";
  if (problem.indeterminate || problem.status == 500) return {500, internal};
  if (problem.status == 507) return {507, "com.amazonaws.dynamodb.v20120810#InsufficientStorage"};
  // A 400 would say that nothing was applied, which is not known of an earlier attempt.
  if (problem.status == 429 && !retried)
    return {400, "com.amazon.coral.availability#ThrottlingException"};
  if (problem.status == 429 || problem.status > 500)
    return {503, "com.amazon.coral.availability#ServiceUnavailable"};
  if (problem.code == "bad_signature")
    return {400, "com.amazon.coral.service#InvalidSignatureException"};
  if (problem.status == 401) return {400, "com.amazon.coral.service#UnrecognizedClientException"};
  if (problem.status == 403) return {400, "com.amazon.coral.service#AccessDeniedException"};
  return {400, "com.amazon.coral.validate#ValidationException"};
}

}  // namespace

HttpResponse aws_response(const Asked& asked, std::string document, unsigned status) {
  HttpResponse response = new_response(status, asked);
  const Decimal checksum(
      crc32_z(0, reinterpret_cast<const Bytef*>(document.data()), document.size()));
  response.set("Content-Type", "application/x-amz-json-1.0");
  response.set("x-amzn-RequestId", asked.request_id);
  response.set("x-amz-crc32", std::string_view(checksum));
  set_body(response, asked, SharedBytes(std::move(document)));
  return response;
}

HttpResponse aws_problem_response(const Problem& problem, const Asked& asked) {
  const AwsErrorType type = aws_type_of(problem, asked.retried);
  std::string document = R"({"__type":)";
  put_json_text(document, type.name);
  put_json_name(document, "message");
  put_json_text(document, problem.detail);
  document += '}';
  return aws_response(asked, std::move(document), type.status);
}

bool is_aws_retry(const HttpHead& head) {
  for (std::string_view list = head.field("amz-sdk-request"); !list.empty();) {
    std::string_view value = next_item(list, ';');
    if (next_item(value, '=') == "attempt") return value != "1";
  }
  // The SDKs for Java 1 and PHP count their retries: "0/0".
  std::string_view retries = head.field("amz-sdk-retry");
  if (retries.empty()) retries = head.field("aws-sdk-retry");
  return !retries.empty() && !retries.starts_with('0');
}

bool is_aws_read(const HttpHead& head) {
  constexpr std::array<std::string_view, 7> verbs{"Get",  "BatchGet", "TransactGet", "Query",
                                                  "Scan", "List",     "Describe"};
  std::string_view operation = head.field("X-Amz-Target");
  next_item(operation, '.');
  return std::ranges::any_of(
      verbs, [operation](std::string_view verb) { return operation.starts_with(verb); });
}

}  // namespace ouro::api
