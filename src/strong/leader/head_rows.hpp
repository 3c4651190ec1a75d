// A view of a shard's rows that reads no value files.
#pragma once

#include "base/byte_slice.hpp"
#include "strong/machine.hpp"

#include <memory>
#include <optional>
#include <string_view>
#include <utility>

namespace ouro::strong {

/// Returns only the head of a KeyRow whose value is in a value file; see decode_key_row(). Borrows
/// `rows`.
class HeadRows final : public Rows {
 public:
  explicit HeadRows(const Rows& rows) : rows_(rows) {}

  Result<std::optional<SharedBytes>> get(std::string_view key,
                                         engine::ReadOptions options) const override {
    options.body = no_bytes;
    return rows_.get(key, options);
  }
  std::unique_ptr<engine::Iterator> scan(engine::Range range,
                                         engine::ReadOptions options) const override {
    options.body = no_bytes;
    return rows_.scan(std::move(range), options);
  }
  std::shared_ptr<const engine::Snapshot> snapshot() const override { return rows_.snapshot(); }

 private:
  const Rows& rows_;
};

}  // namespace ouro::strong
