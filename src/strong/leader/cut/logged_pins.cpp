#include "strong/leader/cut/logged_pins.hpp"

#include "base/coding.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <optional>
#include <string_view>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t logged_pins_max = 4;
/// No pin is logged while so many wait for the deletion of their images.
constexpr std::size_t released_pins_max = 16;
constexpr std::uint64_t pin_image_bytes_max = std::uint64_t{1} << 30;
constexpr Duration logged_pin_idle_max = std::chrono::seconds(60);
constexpr Duration image_sweep_error_pause = std::chrono::seconds(5);
/// Of one read or deletion of images. The key that exceeds the bytes is the last.
constexpr std::size_t image_batch_keys = 256;
constexpr std::size_t image_batch_bytes = std::size_t{1} << 20;
constexpr std::size_t image_overhead = 32;
/// Ends the key of the row with Pin::bytes, which changes more often than the PinRow.
constexpr std::string_view pin_size_suffix = "s";

struct ImageBatch {
  std::map<std::uint64_t, RowChanges> images{};  // by pin
  std::size_t keys = 0;
};

std::size_t image_size(const RowChange& image) {
  return image_overhead + image.key.size() + (image.value ? image.value->size() : 0);
}

// An image is logged before its key changes. So in one snapshot, a key without an image still has
// its pinned row, whatever writes are pending.
Result<ImageBatch> read_missing_images(const Rows& rows, const std::vector<std::uint64_t>& pins,
                                       const std::vector<std::string>& keys) {
  const std::shared_ptr<const engine::Snapshot> snapshot = rows.snapshot();
  const engine::ReadOptions options{.snapshot = snapshot.get()};
  ImageBatch batch;
  for (std::size_t bytes = 0; batch.keys < keys.size() && bytes < image_batch_bytes; ++batch.keys) {
    const std::string key = row_key(RowKind::key, keys[batch.keys]);
    for (const std::uint64_t pin : pins) {
      std::string image_key = row_key(RowKind::image, pin, key);
      const Result<std::optional<SharedBytes>> image = rows.get(image_key, options);
      if (!image) return image.error();
      if (image->has_value()) continue;
      const Result<std::optional<SharedBytes>> row = rows.get(key, options);
      if (!row) return row.error();
      RowChanges& images = batch.images[pin];
      images.push_back({std::move(image_key), row->value_or(SharedBytes())});
      bytes += image_size(images.back());
    }
  }
  return batch;
}

Result<RowChanges> read_image_deletions(const Rows& rows, const engine::Range& range) {
  RowChanges changes;
  std::size_t bytes = 0;
  const auto visit = [&](std::string_view key, const SharedBytes& value) {
    changes.push_back(delete_row(std::string(key)));
    bytes += value.size();
    const bool has_room = changes.size() < image_batch_keys && bytes < image_batch_bytes;
    return has_room ? ScanStep::next : ScanStep::stop;
  };
  if (const Status scanned = scan_rows(rows, range, nullptr, visit); !scanned)
    return scanned.error();
  return changes;
}

}  // namespace

template <class Predicate>
void LoggedPins::release_if(Predicate ends) {
  std::erase_if(live_, [&](const Pin& pin) {
    if (!ends(pin)) return false;
    journal_.write({put_row(row_key(RowKind::pin, pin.number), PinRow{.released = true})});
    released_.push_back(pin.number);
    return true;
  });
}

void LoggedPins::start(std::vector<Pin> stored) {
  for (Pin& pin : stored) {
    pin.expires = host_.now() + logged_pin_idle_max;
    // After a forced recovery, a backup could otherwise have writes that the bucket has lost.
    if (pin.row.released || pin.row.id.era < host_.facts().recovered_era)
      released_.push_back(pin.number);
    else
      live_.push_back(std::move(pin));
  }
}

void LoggedPins::add(PinRow row) {
  if (live_.size() >= logged_pins_max || released_.size() >= released_pins_max ||
      journal_.is_out_of_space())
    return;
  const std::uint64_t number = journal_.next_revision();
  journal_.write({put_row(row_key(RowKind::pin, number), row)});
  live_.push_back({number, std::move(row), 0, host_.now() + logged_pin_idle_max});
  ++unapplied_;
  journal_.after_apply([this] { --unapplied_; });
}

const LoggedPins::Pin* LoggedPins::use(const UniqueId& id) {
  for (Pin& pin : live_) {
    if (pin.row.id != id) continue;
    pin.expires = host_.now() + logged_pin_idle_max;
    return &pin;
  }
  return nullptr;
}

bool LoggedPins::release(const UniqueId& id) {
  const std::size_t before = live_.size();
  release_if([&id](const Pin& pin) { return pin.row.id == id; });
  return live_.size() < before;
}

void LoggedPins::tick(Instant now) {
  release_if(
      [this, now](const Pin& pin) { return pin.expires <= now || journal_.is_out_of_space(); });
  if (released_.empty() || now < sweep_at_) return;
  sweep_at_ = Instant::max();
  journal_.after_apply([this] { sweep(row_key(RowKind::image, released_.front())); });
}

bool LoggedPins::any_before(unsigned depth) const {
  return std::ranges::any_of(live_, [depth](const Pin& pin) { return pin.row.depth < depth; });
}

void LoggedPins::preserve(std::vector<std::string> keys, Continuation done) {
  if (live_.empty() || keys.empty()) return done();
  const bool reading = !keys_.empty();
  std::ranges::move(keys, std::back_inserter(keys_));
  waiters_.push_back({preserved_ + keys_.size(), std::move(done)});
  if (!reading) read_images();
}

void LoggedPins::read_images() {
  if (live_.empty()) return complete(keys_.size());
  // A repeated resolve can arrive during a pause, while the rows lack writes from before the pin.
  if (unapplied_ > 0) return journal_.after_apply([this] { read_images(); });
  std::vector<std::uint64_t> pins;
  pins.reserve(live_.size());
  for (const Pin& pin : live_) pins.push_back(pin.number);
  const auto count = static_cast<std::ptrdiff_t>(std::min(keys_.size(), image_batch_keys));
  auto read = [pins, keys = std::vector<std::string>(keys_.begin(), keys_.begin() + count)](
                  const Rows& rows) { return read_missing_images(rows, pins, keys); };
  effects_.offload(std::move(read), [this](Result<ImageBatch> batch) {
    if (!batch || journal_.is_out_of_space()) {  // the engine reports corruption by itself
      release_if([](const Pin&) { return true; });
      return complete(keys_.size());
    }
    log_images(std::move(batch->images));
    complete(batch->keys);
    if (keys_.empty()) return;
    if (journal_.congested()) return journal_.after_apply([this] { read_images(); });
    read_images();
  });
}

void LoggedPins::log_images(std::map<std::uint64_t, RowChanges> images) {
  for (Pin& pin : live_) {
    RowChanges& changes = images[pin.number];
    if (changes.empty()) continue;
    for (const RowChange& image : changes) pin.bytes += image_size(image);
    std::string size;
    put_big64(size, pin.bytes);
    changes.push_back(
        {row_key(RowKind::pin, pin.number, pin_size_suffix), SharedBytes(std::move(size))});
    journal_.write(std::move(changes));
  }
  release_if([](const Pin& pin) { return pin.bytes > pin_image_bytes_max; });
}

void LoggedPins::complete(std::size_t keys) {
  keys_.erase(keys_.begin(), keys_.begin() + static_cast<std::ptrdiff_t>(keys));
  preserved_ += keys;
  for (; !waiters_.empty() && waiters_.front().keys <= preserved_; waiters_.pop_front())
    effects_.defer(std::move(waiters_.front().done));
}

void LoggedPins::sweep(std::string from) {
  const std::uint64_t number = released_.front();
  auto read = [range = engine::Range{std::move(from), row_key(RowKind::image, number + 1)}](
                  const Rows& rows) { return read_image_deletions(rows, range); };
  effects_.offload(std::move(read), [this, number](Result<RowChanges> deletions) {
    if (!deletions) {
      sweep_at_ = host_.now() + image_sweep_error_pause;
    } else if (deletions->empty()) {
      journal_.write({delete_row(row_key(RowKind::pin, number)),
                      delete_row(row_key(RowKind::pin, number, pin_size_suffix))});
      released_.pop_front();
      sweep_at_ = Instant::min();
    } else {
      const std::string next = deletions->back().key + '\0';
      journal_.write(std::move(*deletions));
      journal_.after_apply([this, next] { sweep(next); });
    }
  });
}

bool restore_pin_row(std::vector<LoggedPins::Pin>& pins, const NumberedKey& key,
                     const SharedBytes& value) {
  if (key.rest.empty()) {
    std::optional<PinRow> row = from_bytes<PinRow>(value);
    if (row) pins.push_back({key.number, std::move(*row)});
    return row.has_value();
  }
  if (key.rest != pin_size_suffix || value.size() != sizeof(std::uint64_t) || pins.empty() ||
      pins.back().number != key.number)
    return false;
  pins.back().bytes = load_big64(value.view().data());
  return true;
}

std::vector<std::string> writable_keys(const ReadSet& reads, const ShardRead& read) {
  std::vector<std::string> keys;
  for (const NamedKey& named : reads.keys)
    if (named.exclusive) keys.push_back(named.key);
  for (const RangedKey& each : read.ranged) {
    const auto deletes = [&each](const NamedRange& named) {
      return named.exclusive && named.range.contains(each.key);
    };
    if (std::ranges::any_of(reads.ranges, deletes)) keys.push_back(each.key);
  }
  return keys;
}

}  // namespace ouro::strong
