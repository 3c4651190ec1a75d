// Which of a backup's users and roles a restore imports. Pure code.
#pragma once

#include "base/result.hpp"

#include <string>

namespace ouro::backup {

struct AccessImport {
  std::string json{};
  bool spares_user = false;  ///< The restoring user and that user's roles were left out.
};

/// `saved` and `current` are exports of users and roles, of the backup and of the cluster. The
/// import is all of `saved`, unless that would take the permission `auth` from `user`, who could
/// then not undo it. `user` is empty without authentication. Error corruption.
Result<AccessImport> plan_access_import(const std::string& saved, const std::string& current,
                                        const std::string& user);

}  // namespace ouro::backup
