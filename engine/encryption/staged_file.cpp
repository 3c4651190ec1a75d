#include "engine/encryption/staged_file.hpp"

#include <utility>

namespace ouro::engine {
namespace {

class StagedFile final : public WritableFile {
 public:
  StagedFile(FileSystem& files, std::unique_ptr<WritableFile> file, std::string temporary,
             std::string path)
      : files_(files),
        file_(std::move(file)),
        temporary_(std::move(temporary)),
        path_(std::move(path)) {}
  // If this fails, the next open of the database removes the file.
  ~StagedFile() override {
    if (!renamed_) static_cast<void>(files_.remove(temporary_));
  }
  StagedFile(const StagedFile&) = delete;
  StagedFile& operator=(const StagedFile&) = delete;

  Status append(std::span<const std::string_view> parts) override {
    return with_final_name(file_->append(parts));
  }

  Status sync() override {
    Status synced = with_final_name(file_->sync());
    if (!synced || renamed_) return synced;
    Status renamed = files_.rename(temporary_, path_);
    renamed_ = renamed.has_value();
    return renamed;
  }

  void reserve(std::uint64_t size) override { file_->reserve(size); }
  std::uint64_t size() const override { return file_->size(); }

 private:
  // The open file still reports the name under which it was created.
  Status with_final_name(Status status) const {
    if (status) return status;
    Error error = status.error();
    if (const std::size_t at = error.message.find(temporary_); at != std::string::npos)
      error.message.replace(at, temporary_.size(), path_);
    return error;
  }

  FileSystem& files_;
  const std::unique_ptr<WritableFile> file_;
  const std::string temporary_;
  const std::string path_;
  bool renamed_ = false;
};

}  // namespace

Result<std::unique_ptr<WritableFile>> create_staged_file(FileSystem& files, std::string temporary,
                                                         std::string path) {
  auto file = files.create(temporary);
  if (!file) return file.error();
  return std::unique_ptr<WritableFile>(
      std::make_unique<StagedFile>(files, std::move(*file), std::move(temporary), std::move(path)));
}

}  // namespace ouro::engine
