#include "strong/leader/cut/pinned_rows.hpp"

#include "strong/model/rows.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::strong {
namespace {

struct SnapshotAtPin final : engine::Snapshot {
  engine::Sequence sequence() const override { return stored->sequence(); }

  std::shared_ptr<const engine::Snapshot> stored;
  std::string prefix;  // of the images
};

/// Merges rows with their images. An image replaces its row, and an empty one hides it.
class ImageIterator final : public engine::Iterator {
 public:
  ImageIterator(std::unique_ptr<engine::Iterator> rows, std::unique_ptr<engine::Iterator> images,
                std::string prefix)
      : rows_(std::move(rows)), images_(std::move(images)), prefix_(std::move(prefix)) {}

  void seek(std::string_view target) override {
    rows_->seek(target);
    images_->seek(std::string(prefix_).append(target));
    skip_absent();
  }
  void seek_to_first() override {
    rows_->seek_to_first();
    images_->seek_to_first();
    skip_absent();
  }
  void next() override {
    step();
    skip_absent();
  }
  bool valid() const override { return (rows_->valid() || images_->valid()) && status(); }
  std::string_view key() const override { return at_image() ? image_key() : rows_->key(); }
  std::string_view value() const override { return at_image() ? images_->value() : rows_->value(); }
  Status status() const override {
    if (Status read = rows_->status(); !read) return read;
    return images_->status();
  }

 private:
  std::string_view image_key() const { return images_->key().substr(prefix_.size()); }
  bool at_image() const {
    return images_->valid() && (!rows_->valid() || image_key() <= rows_->key());
  }
  void step() {
    if (!at_image()) return rows_->next();
    if (rows_->valid() && rows_->key() == image_key()) rows_->next();
    images_->next();
  }
  void skip_absent() {
    while (at_image() && images_->value().empty()) step();
  }

  std::unique_ptr<engine::Iterator> rows_;
  std::unique_ptr<engine::Iterator> images_;
  std::string prefix_;
};

class RowsWithPins final : public Rows {
 public:
  explicit RowsWithPins(std::shared_ptr<const Rows> rows) : rows_(std::move(rows)) {}

  Result<std::optional<SharedBytes>> get(std::string_view key,
                                         engine::ReadOptions options) const override {
    const auto* const pin = dynamic_cast<const SnapshotAtPin*>(options.snapshot);
    if (pin == nullptr) return rows_->get(key, options);
    options.snapshot = pin->stored.get();
    Result<std::optional<SharedBytes>> stored =
        rows_->get(std::string(pin->prefix).append(key), options);
    if (!stored) return stored;
    std::optional<SharedBytes>& image = *stored;
    if (!image) return rows_->get(key, options);
    if (image->empty()) image.reset();
    return stored;
  }

  std::unique_ptr<engine::Iterator> scan(engine::Range range,
                                         engine::ReadOptions options) const override {
    const auto* const pin = dynamic_cast<const SnapshotAtPin*>(options.snapshot);
    if (pin == nullptr) return rows_->scan(std::move(range), options);
    options.snapshot = pin->stored.get();
    const std::string end = range.end.empty() ? rows_of(RowKind::key).end : range.end;
    auto images = rows_->scan({pin->prefix + range.start, pin->prefix + end}, options);
    return std::make_unique<ImageIterator>(rows_->scan(std::move(range), options),
                                           std::move(images), pin->prefix);
  }

  std::shared_ptr<const engine::Snapshot> snapshot() const override { return rows_->snapshot(); }

 private:
  Status get_group(std::span<engine::Lookup> lookups, engine::ReadOptions options) const override {
    const auto* const pin = dynamic_cast<const SnapshotAtPin*>(options.snapshot);
    if (pin != nullptr) options.snapshot = pin->stored.get();
    if (Status read = rows_->get(lookups, options); !read || pin == nullptr) return read;
    PrefixedLookups images(0, pin->prefix, lookups);
    if (Status read = rows_->get(images.lookups, options); !read) return read;
    for (std::size_t i = 0; i < lookups.size(); ++i)
      if (const std::optional<SharedBytes>& image = images.lookups[i].value)
        lookups[i].value = image->empty() ? std::nullopt : image;
    return {};
  }

  std::shared_ptr<const Rows> rows_;
};

}  // namespace

std::shared_ptr<const Rows> with_logged_pins(std::shared_ptr<const Rows> rows) {
  return std::make_shared<const RowsWithPins>(std::move(rows));
}

std::shared_ptr<const engine::Snapshot> snapshot_at_pin(const Rows& rows, std::uint64_t number) {
  auto snapshot = std::make_shared<SnapshotAtPin>();
  snapshot->stored = rows.snapshot();
  snapshot->prefix = row_key(RowKind::image, number);
  return snapshot;
}

}  // namespace ouro::strong
