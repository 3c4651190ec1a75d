#include "engine/encryption/record_file.hpp"

#include "base/coding.hpp"

#include <algorithm>
#include <cstring>
#include <limits>
#include <optional>
#include <utility>

namespace ouro::engine {
namespace {

constexpr std::uint64_t record_field_max = std::numeric_limits<std::uint32_t>::max();
constexpr std::size_t record_buffer_kept = std::size_t{4} << 20;

class RecordWriter final : public WritableFile {
 public:
  RecordWriter(std::unique_ptr<WritableFile> file, FileCipher cipher)
      : file_(std::move(file)), cipher_(std::move(cipher)) {}

  Status append(std::span<const std::string_view> parts) override {
    if (failure_) return *failure_;
    std::size_t size = 0;
    for (const std::string_view part : parts) size += part.size();
    if (size == 0) return {};
    if (size > record_field_max || records_ > record_field_max)
      return Error{ErrorCode::invalid_argument,
                   cipher_.path() + ": an encrypted log holds at most 2^32 records below 4 GiB"};
    buffer_.resize(size + record_overhead);
    store_fixed(buffer_.data(), static_cast<std::uint32_t>(size));
    store_fixed(buffer_.data() + sizeof(std::uint32_t), static_cast<std::uint32_t>(records_));
    char* at = buffer_.data() + record_prefix_size;
    for (const std::string_view part : parts) at += part.copy(at, part.size());
    cipher_.seal(stored_size(), record_prefix_size, buffer_);
    ++records_;
    size_ += size;
    extend_reservation();
    Status written = remember(file_->append(buffer_));
    if (buffer_.capacity() > record_buffer_kept) std::string().swap(buffer_);
    return written;
  }

  Status sync() override { return failure_ ? Status(*failure_) : remember(file_->sync()); }

  void reserve(std::uint64_t size) override { reserve_ahead_ = size - std::min(size, size_); }

  std::uint64_t size() const override { return size_; }

 private:
  std::uint64_t stored_size() const {
    return encryption_header_size + size_ + records_ * record_overhead;
  }

  // The file grows faster than its plaintext, so the caller's hints alone would come too late.
  void extend_reservation() {
    if (reserve_ahead_ == 0 || stored_size() <= reserved_) return;
    reserved_ = stored_size() + reserve_ahead_;
    file_->reserve(reserved_);
  }

  Status remember(Status status) {
    if (!status) failure_ = status.error();
    return status;
  }

  const std::unique_ptr<WritableFile> file_;
  const FileCipher cipher_;
  std::string buffer_;
  std::uint64_t size_ = 0;
  std::uint64_t records_ = 0;
  std::uint64_t reserve_ahead_ = 0;
  std::uint64_t reserved_ = 0;
  std::optional<Error> failure_;
};

}  // namespace

std::unique_ptr<WritableFile> make_record_writer(std::unique_ptr<WritableFile> file,
                                                 FileCipher cipher) {
  return std::make_unique<RecordWriter>(std::move(file), std::move(cipher));
}

// Works in place: a record's plaintext always lies before the record.
Result<std::string> decrypt_records(std::string stored, const FileCipher& cipher) {
  std::size_t read_end = std::min(encryption_header_size, stored.size());
  std::size_t plain_end = 0;
  std::uint64_t next_number = 0;
  for (std::size_t at = read_end; stored.size() - at > record_overhead;) {
    const std::size_t size = load_fixed<std::uint32_t>(stored.data() + at);
    const std::uint64_t number =
        load_fixed<std::uint32_t>(stored.data() + at + sizeof(std::uint32_t));
    const std::size_t gap = at - read_end;
    // After corruption every offset is tried, and these tests spare nearly all checksums.
    const bool plausible = size > 0 && size <= stored.size() - at - record_overhead &&
                           number >= next_number && (number - next_number) * record_overhead <= gap;
    Result<bool> intact = false;
    if (plausible)
      intact = cipher.open(at, record_prefix_size,
                           std::span(stored).subspan(at, size + record_overhead));
    if (!intact) return intact.error();
    if (!*intact) {
      ++at;
      continue;
    }
    const std::size_t missing = gap - (number - next_number) * record_overhead;
    std::memset(stored.data() + plain_end, 0, missing);
    std::memmove(stored.data() + plain_end + missing, stored.data() + at + record_prefix_size,
                 size);
    plain_end += missing + size;
    next_number = number + 1;
    read_end = at += size + record_overhead;
  }
  // Zeros at the end are preallocated space; anything else was a record.
  const std::size_t tail = stored.size() - read_end;
  const bool blank = stored.find_first_not_of('\0', read_end) == std::string::npos;
  stored.resize(plain_end);
  stored.append(tail, blank ? '\0' : '\xff');
  return stored;
}

}  // namespace ouro::engine
