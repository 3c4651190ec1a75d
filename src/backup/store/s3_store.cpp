#include "backup/store/s3_store.hpp"

#include "backup/format/envelope.hpp"
#include "backup/store/s3_xml.hpp"

#include <fmt/format.h>

#include <chrono>
#include <map>

namespace ouro::backup {
namespace {

using namespace std::chrono_literals;

/// For locks, deletes and listings. It is short so that a hung request leaves time to renew a lock.
constexpr std::chrono::milliseconds small_request_timeout = 15s;
constexpr std::chrono::milliseconds transfer_timeout = 10min;
constexpr std::size_t small_body_max = 4096;

ErrorCode code_of(unsigned status, const S3Error& error) {
  if (status == 404 && error.code != "NoSuchBucket") return ErrorCode::not_found;
  if (status == 401 || status == 403) return ErrorCode::denied;
  if (status == 507) return ErrorCode::no_space;
  const bool transient = (status >= 500 && status != 501) || status == 408 || status == 429 ||
                         error.code == "RequestTimeout" || error.code == "OperationAborted";
  return transient ? ErrorCode::busy : ErrorCode::io;
}

}  // namespace

net::HttpClientRequest S3Store::request_for(const char* method, const std::string& name) const {
  net::HttpClientRequest request = location_.origin;
  request.method = method;
  request.target = canonical_target(location_.bucket_path + "/" + location_.prefix + name, {});
  request.timeout = small_request_timeout;
  return request;
}

Result<std::string> S3Store::send(net::HttpClientRequest request) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  sign_request(request, credentials_, location_.region, static_cast<WallTime>(now / 1us));
  Result<net::HttpClientResponse> response =
      clients_.with_client([&request](net::HttpClient& client) { return client.send(request); });
  // Corruption means a damaged object to the callers, and a garbled response is not one.
  if (!response && response.error().code == ErrorCode::corruption)
    return Error{ErrorCode::io, response.error().message};
  if (!response) return response.error();
  if (response->status == 200 || response->status == 204) return std::move(response->body);
  const S3Error error = parse_s3_error(response->body);
  std::string message =
      fmt::format("S3 {} {}: status {}", request.method,
                  request.target.substr(0, request.target.find('?')), response->status);
  if (!error.code.empty()) message += fmt::format(" {}: {}", error.code, error.message);
  const std::string_view region =
      error.region.empty() ? response->field("x-amz-bucket-region") : error.region;
  if (!region.empty() && region != location_.region)
    message += fmt::format("; pass --s3-region {}", region);
  return Error{code_of(response->status, error), std::move(message)};
}

Result<std::string> S3Store::get(const std::string& name) {
  net::HttpClientRequest request = request_for("GET", name);
  request.timeout = transfer_timeout;
  request.response_body_max = object_size_max;
  return send(std::move(request));
}

Status S3Store::put(const std::string& name, const std::string& bytes) {
  net::HttpClientRequest request = request_for("PUT", name);
  request.body = bytes;
  request.fields.emplace_back("content-type", "application/octet-stream");
  if (bytes.size() > small_body_max) request.timeout = transfer_timeout;
  const Result<std::string> response = send(std::move(request));
  return response ? Status() : response.error();
}

Status S3Store::remove(const std::string& name) {
  const Result<std::string> response = send(request_for("DELETE", name));
  return response || response.error().code == ErrorCode::not_found ? Status() : response.error();
}

Result<ObjectListing> S3Store::list(const std::string& folder, const std::string& next) {
  std::map<std::string, std::string> query{{"list-type", "2"},
                                           {"prefix", location_.prefix + folder}};
  if (!next.empty()) query.emplace("continuation-token", next);
  net::HttpClientRequest request = request_for("GET", "");
  request.target =
      canonical_target(location_.bucket_path.empty() ? "/" : location_.bucket_path, query);
  const Result<std::string> response = send(std::move(request));
  if (!response) return response.error();
  Result<ObjectListing> listing = parse_s3_listing(*response);
  if (!listing || (!next.empty() && listing->next == next))
    return Error{ErrorCode::io, "cannot list " + query["prefix"] +
                                    ": the endpoint does not return a valid ListObjectsV2 result"};
  std::erase_if(listing->objects, [&](const StoredObject& object) {
    return !object.name.starts_with(query["prefix"]);
  });
  for (StoredObject& object : listing->objects) object.name.erase(0, location_.prefix.size());
  return listing;
}

}  // namespace ouro::backup
