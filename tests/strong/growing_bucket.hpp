// A FakeBucket whose splits a test can stop in any phase.
#pragma once

#include "strong/model/encoding.hpp"
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::fake::growth {

struct Growing : FakeBucket {
  explicit Growing(unsigned shards = 1, bool watch = true) : FakeBucket(shards, watch) {}

  /// A key that is in `shard` once there are `count`.
  [[nodiscard]] std::string key(unsigned shard, unsigned index = 0, unsigned count = 2) const {
    for (unsigned suffix = 0;; ++suffix) {
      std::string name = "key-" + std::to_string(index) + "-" + std::to_string(suffix);
      if (cluster::shard_at_depth(layout().token_of(name), layout().first_shards,
                                  cluster::depth_for(count)) == shard)
        return name;
    }
  }

  Revision put(const std::string& name, std::string value) {
    return got<TxnResult>(run(txn_of({put_op(name, std::move(value))}))).results.at(0).value.etag;
  }
  Value get(const std::string& name) {
    return got<TxnResult>(run(txn_of({get_op(name)}))).results.at(0).value;
  }

  /// Enough for several batches.
  void fill() {
    for (unsigned index = 100; index < 106; ++index)
      put(key(index % 2, index), std::string(100'000, 'x'));
  }

  SplitPhase phase(unsigned shard) {
    const RowMap& rows = leader(shard).applied_rows();
    const auto row = rows.find(row_key(RowKind::split));
    return row == rows.end() ? SplitPhase::idle : from_bytes<SplitRow>(row->second).value().phase;
  }

  void delay(IntakeCall::Kind kind) {
    delays = [kind](const Sent& sent) {
      const auto* const batch = std::get_if<IntakeCall>(&sent.request);
      return batch != nullptr && batch->kind == kind;
    };
  }

  /// Stops where the parent has sent its first batch of that kind.
  void grow_until(IntakeCall::Kind kind) {
    delay(kind);
    grow();
    advance(std::chrono::milliseconds(100));
  }

  void finish() {
    delays = nullptr;
    REQUIRE(grown());
    advance(std::chrono::milliseconds(100));
    for (const std::uint32_t shard : layout().all()) {
      CHECK(count(shard, RowKind::queue) == 0);
      for (const auto& [row, value] : leader(shard).applied_rows())
        if (row.starts_with('k')) CHECK(layout().shard_of(row.substr(1)) == shard);
    }
  }

  std::vector<std::string> page(unsigned shard, std::optional<UniqueId> pin = {}) {
    const PageCall request{.items_max = 100, .bytes_max = 1 << 20, .pin = pin};
    std::vector<std::string> keys;
    for (const Listed& item : got<Page>(start(shard, request)).items) keys.push_back(item.key);
    return keys;
  }
};

inline Txn expiring_put(const std::string& key, std::uint64_t ttl_seconds) {
  Txn txn = txn_of({put_op(key, "v")});
  txn.then[0].ttl_seconds = ttl_seconds;
  return txn;
}

inline Revision attach(Growing& bucket, const std::string& key) {
  const Revision lease = got<Lease>(bucket.start(0, GrantCall{600})).id;
  Txn txn = txn_of({put_op(key, "leased")});
  txn.then[0].lease = lease;
  REQUIRE(state_of(bucket.run(txn)) == "ok");
  return lease;
}

}  // namespace ouro::strong::fake::growth
