// Distinguishes the name of a directory from a mistyped remote destination. Pure code.
#pragma once

#include "base/result.hpp"

#include <string_view>

namespace ouro::backup {

struct DirectoryName {
  std::string_view text;
  bool exists = false;
  bool has_s3_flags = false;
};

/// A backup to a local directory named "s3:bucket" would succeed, and be lost with its machine. So
/// a relative name is rejected if it resembles the address of a storage service, and also if it is
/// new and resembles "HOST:PATH" or comes with S3 flags. A leading "./" or "/" avoids that.
/// Error invalid_argument does not quote the name, which may contain a password.
Status check_directory_name(const DirectoryName& name);

}  // namespace ouro::backup
