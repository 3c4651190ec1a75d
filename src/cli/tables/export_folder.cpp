#include "cli/tables/export_folder.hpp"

#include "base/base64.hpp"
#include "base/check.hpp"
#include "cli/interchange/files.hpp"
#include "cli/progress.hpp"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>
#include <filesystem>
#include <memory>
#include <utility>

namespace ouro::cli {
namespace {

constexpr const char* summary_manifest_name = "manifest-summary.json";
constexpr const char* files_manifest_name = "manifest-files.json";

/// AWS writes PREFIX/AWSDynamoDB/EXPORT-ID/.
Result<std::filesystem::path> export_folder_in(std::filesystem::path folder) {
  if (exists(folder / summary_manifest_name)) return folder;
  if (exists(folder / "AWSDynamoDB")) folder /= "AWSDynamoDB";
  std::vector<std::filesystem::path> found;
  for (const auto& entry : std::filesystem::directory_iterator(folder))
    if (exists(entry.path() / summary_manifest_name)) found.push_back(entry.path());
  if (found.size() == 1) return found.front();
  if (found.empty())
    return Error{
        ErrorCode::not_found,
        fmt::format("{} has no {}; name the folder of a completed export, or one data file",
                    folder.string(), summary_manifest_name)};
  return Error{ErrorCode::invalid_argument,
               fmt::format("{} holds {} exports; name one, such as {}", folder.string(),
                           found.size(), found.front().string())};
}

Result<std::vector<ExportDataFile>> files_of_export(const std::filesystem::path& folder) {
  Result<TextInput> summary = open_export_text(folder / summary_manifest_name);
  if (!summary) return summary.error();
  const Result<std::uint64_t> total = read_summary_manifest(*summary);
  if (!total) return error_in_file(folder / summary_manifest_name, total.error());
  Result<TextInput> manifest = open_export_text(folder / files_manifest_name);
  if (!manifest) return manifest.error();
  Result<std::vector<ExportDataFile>> files = read_files_manifest(*manifest, *total);
  if (!files) return error_in_file(folder / files_manifest_name, files.error());
  for (ExportDataFile& file : *files) {
    file.path = folder / file.path;
    if (!std::filesystem::is_regular_file(file.path))
      return Error{ErrorCode::not_found, file.path + " is missing; download the whole export"};
  }
  return files;
}

/// In base64.
Result<std::string> md5_of_file(const std::string& path) {
  const Result<ByteSource> source = open_input_file(path);
  if (!source) return source.error();
  const std::shared_ptr<EVP_MD> md5(EVP_MD_fetch(nullptr, "MD5", "-fips"), EVP_MD_free);
  const std::shared_ptr<EVP_MD_CTX> context(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  if (!md5 || !context || EVP_DigestInit_ex(context.get(), md5.get(), nullptr) != 1)
    return Error{ErrorCode::io,
                 "cannot verify the export, because OpenSSL is configured without MD5; import its "
                 "data files one by one"};
  for (;;) {
    const Result<std::string> piece = (*source)();
    if (!piece) return piece.error();
    if (piece->empty()) break;
    check(EVP_DigestUpdate(context.get(), piece->data(), piece->size()) == 1);
  }
  std::array<char, 16> digest{};
  auto* const output = reinterpret_cast<unsigned char*>(digest.data());
  check(EVP_DigestFinal_ex(context.get(), output, nullptr) == 1);
  return encode_base64({digest.data(), digest.size()}, Base64::standard);
}

}  // namespace

Result<TextInput> open_export_text(const std::string& path, bool* unverified) {
  Result<ImportFile> file = open_import_file(path);
  if (!file) return file.error();
  if (unverified != nullptr) *unverified = file->unverified;
  Result<ByteSource> text = decoded_source(std::move(file->source), "");
  if (!text) return error_in_file(path, text.error());
  return TextInput(*std::move(text));
}

Error error_in_file(const std::string& path, const Error& error) {
  return {error.code, fmt::format("{}: {}", path == "-" ? "standard input" : path, error.message)};
}

Result<std::vector<ExportDataFile>> find_data_files(const std::string& path) try {
  const std::filesystem::path given(path);
  if (given.filename() == summary_manifest_name || given.filename() == files_manifest_name)
    return files_of_export(given.parent_path());
  if (path == "-" || !is_directory(given)) return std::vector{ExportDataFile{path}};
  const Result<std::filesystem::path> folder = export_folder_in(given);
  if (!folder) return folder.error();
  return files_of_export(*folder);
} catch (const std::filesystem::filesystem_error& error) {
  return Error{ErrorCode::io,
               fmt::format("cannot read {}: {}", error.path1().string(), error.code().message())};
}

Status verify_data_files(const std::vector<ExportDataFile>& files) {
  Progress progress("verifying files", files.size());
  std::uint64_t verified = 0;
  for (const ExportDataFile& file : files) {
    progress.set(verified++);
    if (file.md5.empty()) continue;
    const Result<std::string> md5 = md5_of_file(file.path);
    if (!md5) return md5.error();
    if (*md5 != file.md5)
      return Error{ErrorCode::corruption,
                   fmt::format("{} is corrupt or was changed: its MD5 is {}, but the manifest's "
                               "md5Checksum is {}; download it again",
                               file.path, *md5, file.md5)};
  }
  return {};
}

}  // namespace ouro::cli
