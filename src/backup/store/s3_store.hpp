// A backup destination in an S3 bucket.
#pragma once

#include "backup/client_pool.hpp"
#include "backup/store/object_store.hpp"
#include "backup/store/s3_location.hpp"

#include <string>
#include <utility>

namespace ouro::backup {

/// Uses GetObject, PutObject, DeleteObject and ListObjectsV2, and follows no redirect.
class S3Store final : public ObjectStore {
 public:
  S3Store(S3Location location, S3Credentials credentials)
      : location_(std::move(location)), credentials_(std::move(credentials)) {}

  Result<std::string> get(const std::string& name) override;
  Status put(const std::string& name, const std::string& bytes) override;
  Status remove(const std::string& name) override;
  Result<ObjectListing> list(const std::string& folder, const std::string& next) override;

 private:
  net::HttpClientRequest request_for(const char* method, const std::string& name) const;
  Result<std::string> send(net::HttpClientRequest request);

  const S3Location location_;
  const S3Credentials credentials_;
  ClientPool<net::HttpClient> clients_{[] { return net::HttpClient(); }};
};

}  // namespace ouro::backup
