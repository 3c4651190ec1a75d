// Batches as JSON: the operations on the way in, their answers on the way out.
#pragma once

#include "api/http/problem.hpp"
#include "kv/request.hpp"
#include "runtime/http.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api {

/// Values may be base64, and every operation has names and a context.
constexpr std::uint64_t batch_body_max = std::uint64_t{16} << 20;

/// What its answers may have together: once they do, further gets are refused one by one.
constexpr std::size_t batch_answers_max = std::size_t{16} << 20;

/// One operation as the request that it stands for.
struct BatchItem {
  HttpMethod method = HttpMethod::get;  ///< POST for the operation "add".
  kv::KeyName name;                     ///< As it was sent: it may be none.
  std::string query;                    ///< Of the target, with its "?"; empty for most.
  std::vector<std::pair<std::string, std::string>> fields;  ///< Header fields.
  SharedBytes value;
  std::optional<Problem> problem;  ///< It cannot be read; told in its place among the results.
};

/// Of the request.
std::string target_of(const BatchItem& item);

/// {"ops":[{"op","bucket","key"|"key_base64","value"|"value_base64","content_type","context","ttl",
/// "idempotency_key","meta":{},"by", and any parameter of a single request, such as "r"}]}.
/// Problems: bad_body, and batch_too_large (413) for too many operations, or too many values in
/// one.
Checked<std::vector<BatchItem>> read_batch(const SharedBytes& body);

/// What became of an operation. A write that succeeded needs no response to be described.
struct BatchResult {
  HttpResponse response;
  std::optional<kv::Written> written;  ///< In place of written_response() with status 201 or 204.
};

/// {"results":[{"status","context"?,"etag"?,"value"|"value_base64"?,...}|{"status","code",...}]}:
/// of each response what its fields and its body say of the key.
std::string results_json(const std::vector<BatchResult>& results);

}  // namespace ouro::api
