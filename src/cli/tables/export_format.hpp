// The manifests and items of a table export by AWS ("DynamoDB table export output format" in the
// DynamoDB Developer Guide).
#pragma once

#include "cli/interchange/json_scanner.hpp"
#include "cluster/state/tables.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cli {

struct ExportDataFile {
  std::string path{};
  std::optional<std::uint64_t> items{};  ///< According to the manifest.
  std::string md5{};  ///< Of the compressed file, in base64; empty if the manifest has none.
};

/// The number of items in manifest-summary.json. Fails unless it is a full export in DynamoDB JSON.
Result<std::uint64_t> read_summary_manifest(TextInput& input);

/// The entries of manifest-files.json, which must add up to `total` items. Their paths are
/// "data/NAME", relative to the manifest's folder.
Result<std::vector<ExportDataFile>> read_files_manifest(TextInput& input, std::uint64_t total);

/// The JSON of the item in a line of a data file. Fails if the line is of another format.
Result<std::string> exported_item(const InputObject& line);

/// Checks items as PutItem does, so that an error can name its line.
class ItemValidator {
 public:
  /// `table` is a description from DescribeTable.
  explicit ItemValidator(const nlohmann::json& table);

  /// Bytes that are equal for two valid items if their primary keys are.
  Result<std::string> key_of(const std::string& item_json) const;

 private:
  cluster::KeySchema key_;
  std::map<std::string, cluster::KeySchema> indexes_;
};

}  // namespace ouro::cli
