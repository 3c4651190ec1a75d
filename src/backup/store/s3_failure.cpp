#include "backup/store/s3_failure.hpp"

#include "backup/store/s3_location.hpp"
#include "backup/store/s3_xml.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>

namespace ouro::backup {
namespace {

bool has_error_code(const S3Error& error, std::initializer_list<std::string_view> codes) {
  return std::ranges::find(codes, std::string_view(error.code)) != codes.end();
}

bool rejects_credentials(const S3Error& error) {
  return has_error_code(error, {"ExpiredToken", "InvalidToken", "TokenRefreshRequired",
                                "InvalidAccessKeyId", "SignatureDoesNotMatch"});
}

/// Amazon S3 responds with 403, and other servers with 400 or 409.
bool is_retained_object(const S3Error& error) {
  return error.code.starts_with("ObjectLocked") || error.message.contains("WORM");
}

/// Ceph responds to a full quota with 403, and MinIO with 400.
bool is_out_of_space(unsigned status, const S3Error& error) {
  return status == 507 ||
         has_error_code(error, {"QuotaExceeded", "XMinioAdminBucketQuotaExceeded"});
}

ErrorCode s3_error_code(unsigned status, const S3Error& error, bool conditional) {
  if (is_out_of_space(status, error)) return ErrorCode::no_space;
  if (status == 401 || status == 403 || rejects_credentials(error) || is_retained_object(error) ||
      error.code == "InvalidObjectState")
    return ErrorCode::denied;
  if (status == 404 && error.code != "NoSuchBucket") return ErrorCode::not_found;
  const bool damaged_in_transit =
      has_error_code(error, {"BadDigest", "XAmzContentSHA256Mismatch", "IncompleteBody"});
  const bool transient =
      (status >= 500 && status != 501) || status == 408 || status == 429 || damaged_in_transit ||
      has_error_code(error, {"RequestTimeout", "OperationAborted", "KMS.ThrottlingException"});
  if (transient || error.code == "ConditionalRequestConflict") return ErrorCode::busy;
  if (conditional && (status == 412 || status == 409 || status == 304)) return ErrorCode::exists;
  // If the condition is not the cause, the write without it fails too.
  if (conditional && (status == 501 || status == 400)) return ErrorCode::unsupported;
  return ErrorCode::io;
}

/// Empty if there is none.
std::string_view s3_advice(std::string_view method, unsigned status, const S3Error& error) {
  if (error.code == "InvalidObjectState")
    return "the object is archived, and must be restored in S3 before it can be read";
  if (has_error_code(error, {"InvalidAccessKeyId", "SignatureDoesNotMatch"}))
    return "check the keys, also for quotes or blanks around them";
  if (error.code == "RequestTimeTooSkewed") return "correct the clock of this machine";
  if (is_retained_object(error)) return "the object is protected by Object Lock";
  if (error.code == "AccessDenied" && method == "DELETE")
    return "the credentials lack s3:DeleteObject, or the object is protected by Object Lock";
  if (status / 100 == 3) return "redirects to other addresses are not followed; check the endpoint";
  return {};
}

}  // namespace

S3Failure diagnose_s3_failure(const net::HttpClientRequest& request, std::string_view region,
                              const net::HttpClientResponse& response) {
  std::string_view token;
  bool conditional = false;
  for (const auto& [name, value] : request.fields) {
    if (name == "x-amz-security-token") token = value;
    if (name == "if-none-match") conditional = true;
  }
  const S3Error error = parse_s3_error(response.body, token);
  S3Failure failure{
      {s3_error_code(response.status, error, conditional),
       fmt::format("S3 {} {}: status {}", request.method,
                   request.target.substr(0, request.target.find('?')), response.status)}};
  failure.stale_credentials = response.status == 401 || rejects_credentials(error);
  std::string& message = failure.error.message;
  if (!error.code.empty()) message += fmt::format(" {}: {}", error.code, error.message);
  const std::string_view named =
      error.region.empty() ? response.field("x-amz-bucket-region") : error.region;
  if (is_region_name(named) && named != region) {
    message += fmt::format("; the bucket is in region {0}: pass --s3-region {0}", named);
    if (response.status / 100 == 3 || response.status == 400) failure.region = named;
  }
  if (const std::string_view advice = s3_advice(request.method, response.status, error);
      !advice.empty())
    message += fmt::format("; {}", advice);
  return failure;
}

}  // namespace ouro::backup
