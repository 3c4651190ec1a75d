// Reading and writing files that hold keys, tokens or certificates.
#pragma once

#include "base/result.hpp"

#include <cstddef>
#include <string>
#include <string_view>

namespace ouro::net {

inline constexpr std::size_t credential_file_size_max = std::size_t{1} << 20;

/// Reads a regular file of at most credential_file_size_max bytes, following symbolic links.
/// `what` names it in errors, such as "token file". Errors never quote the contents: not_found,
/// denied, invalid_argument, io.
Result<std::string> read_credential_file(const std::string& path, std::string_view what);

/// The same for a secret. Error denied if all users may read or write the file. Any owner and
/// group access are accepted, because mounted secrets belong to root and have mode 0440.
Result<std::string> read_secret_file(const std::string& path, std::string_view what);

enum class FileAccess { owner, everyone };

/// Gives an open file the owner, group, ACL and mode of the regular file `path`, if there is one,
/// but no mode bits outside `mode_max`. Returns false, with errno set, if a user may lose access.
bool copy_permissions(const std::string& path, int descriptor, unsigned mode_max);

/// Creates `path` atomically and durably, with mode 0600 (owner) or 0644 (everyone), or replaces it
/// and keeps its permissions. A secret (owner) never keeps access for all users, and stays
/// unchanged if its other permissions cannot be kept.
Status write_credential_file(const std::string& path, std::string_view bytes, FileAccess access);

}  // namespace ouro::net
