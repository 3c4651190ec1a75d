#include "backup/store/directory_name.hpp"

#include "backup/store/trimming.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <string>

namespace ouro::backup {
namespace {

/// The schemes that other backup and storage tools use.
constexpr auto storage_schemes = std::to_array<std::string_view>(
    {"arn", "azure", "b2", "file", "gcs", "gs", "http", "https", "minio", "r2", "rclone", "rest",
     "s3", "s3a", "s3n", "sftp", "swift"});

bool resembles_storage_address(std::string_view text) {
  std::string name(without_outer(text, " \t\"'"));
  for (char& c : name) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  const std::string_view lowered = name;
  const std::string_view scheme = lowered.substr(0, lowered.find_first_of(":;/\\"));
  const std::string_view rest = lowered.substr(scheme.size());
  // "s3/prod" is an ordinary directory, and "s3//prod" has lost its colon.
  const bool separated = !rest.empty() && (!rest.starts_with('/') || rest.starts_with("//"));
  if (separated && std::ranges::find(storage_schemes, scheme) != storage_schemes.end()) return true;
  return scheme.ends_with(".amazonaws.com") || scheme.ends_with(".amazonaws.com.cn");
}

/// "host:/path" or "remote:bucket", but not the time in "backup-12:30".
bool resembles_remote_path(std::string_view text) {
  const std::size_t colon = text.find_first_of(":/");
  if (colon == text.npos || text[colon] != ':') return false;
  return colon + 1 == text.size() || std::isdigit(static_cast<unsigned char>(text[colon + 1])) == 0;
}

}  // namespace

Status check_directory_name(const DirectoryName& name) {
  const std::string_view text = name.text;
  const auto rejected = [](const char* problem) {
    return Error{
        ErrorCode::invalid_argument,
        std::string(problem) +
            ": write s3://BUCKET[/PREFIX] for S3, or start the name of a directory with ./"};
  };
  if (text.empty() || text.contains("://"))
    return Error{ErrorCode::invalid_argument,
                 "the destination must be a directory or s3://BUCKET[/PREFIX]"};
  if (text.starts_with('/') || text.starts_with("./") || text.starts_with("../")) return {};
  if (resembles_storage_address(text) || (!name.exists && resembles_remote_path(text)))
    return rejected("the destination looks like a remote address, but would be a local directory");
  if (!name.exists && name.has_s3_flags)
    return rejected("S3 options were given, but the destination would be a new local directory");
  return {};
}

}  // namespace ouro::backup
