// A backup destination in a local or mounted directory.
#pragma once

#include "backup/store/object_store.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace ouro::backup {

/// Follows an object's name in the name of the file that put() writes first.
constexpr std::string_view partial_marker = ".partial-";

/// The first put() creates the directory.
class DirectoryStore final : public ObjectStore {
 public:
  explicit DirectoryStore(std::string root) : root_(std::move(root)) {}

  Result<std::string> get(const std::string& name) override;
  Status put(const std::string& name, const std::string& bytes) override;
  Status put_if_absent(const std::string& name, const std::string& bytes) override;
  Status remove(const std::string& name) override;
  Result<ObjectListing> list(const std::string& folder, const std::string& next) override;

 private:
  const std::string root_;
};

}  // namespace ouro::backup
