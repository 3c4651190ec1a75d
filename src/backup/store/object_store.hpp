// The storage of a backup destination: a directory, or a prefix in an S3 bucket.
#pragma once

#include "base/result.hpp"
#include "runtime/clock.hpp"

#include <string>
#include <vector>

namespace ouro::backup {

struct StoredObject {
  std::string name;
  WallTime modified = 0;  ///< By the store's clock, with a resolution of one second or better.
};

struct ObjectListing {
  std::vector<StoredObject> objects{};
  std::string next{};  ///< Continues the listing. Empty: this is the last page.
};

/// Names are relative paths. Each call is one attempt: after unreachable, connection_lost, timeout
/// or busy the caller may repeat it. Thread-safe.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  /// Error not_found if there is no such object.
  virtual Result<std::string> get(const std::string& name) = 0;
  /// Creates or replaces the object, atomically and durably.
  virtual Status put(const std::string& name, const std::string& bytes) = 0;
  /// Like put(), but Error exists if the name is taken, and unsupported if the store has no such
  /// write. Some S3 servers report neither, and replace the object.
  virtual Status put_if_absent(const std::string& name, const std::string& bytes) = 0;
  /// Succeeds if the object does not exist.
  virtual Status remove(const std::string& name) = 0;
  /// A page of the objects below `folder`, which ends with a slash.
  virtual Result<ObjectListing> list(const std::string& folder, const std::string& next) = 0;
};

}  // namespace ouro::backup
