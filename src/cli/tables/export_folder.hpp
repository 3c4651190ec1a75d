// Finds and verifies the data files of a table export on disk.
#pragma once

#include "cli/tables/export_format.hpp"

#include <string>
#include <vector>

namespace ouro::cli {

/// A file, plain or gzipped, or "-" for standard input. `unverified` receives
/// ImportFile::unverified.
Result<TextInput> open_export_text(const std::string& path, bool* unverified = nullptr);

/// The error with the file's name before its message.
Error error_in_file(const std::string& path, const Error& error);

/// `path` is a data file, a manifest, an export's folder, or a folder up to two levels above
/// exactly one export. Fails if a file of the manifest is missing.
Result<std::vector<ExportDataFile>> find_data_files(const std::string& path);

/// Reads each file that has a checksum, with a progress line. Error corruption names the first one
/// that does not match.
Status verify_data_files(const std::vector<ExportDataFile>& files);

}  // namespace ouro::cli
