// A FakeBucket with indexes, and the client's side of their requests.
#pragma once

#include "strong/index_requests.hpp"
#include "tests/strong/fake_bucket.hpp"

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

namespace ouro::strong::fake {

class IndexedBucket : public FakeBucket {
 public:
  explicit IndexedBucket(unsigned shards) : FakeBucket(shards) {}

  /// Sets its name, id and version. Leaders notice it at their next tick.
  void declare(cluster::IndexDefinition index);
  /// Also waits for the end of the build.
  void build(cluster::IndexDefinition index);
  void drop_all();
  // The following refer to the index that was declared last.
  IndexProgress progress();
  IndexRange range_of_query(std::string text) const {
    return {.index = last_id_, .query = std::move(text)};
  }

  /// Follows Additions. Returns state_of() the last response.
  std::string write(Txn txn);
  std::string put(std::string key, std::string value) {
    return write(txn_of({put_op(std::move(key), std::move(value))}));
  }
  /// The keys of all pages with a space after each, or the name of a failure.
  std::string list(IndexRange range, bool reverse = false, std::uint32_t page_size = 2);
  std::string query(const std::string& where, bool reverse = false) {
    return list(range_of_query("{\"where\":" + where + "}"), reverse);
  }

  std::size_t total(RowKind kind);
  /// The index rows and claims that are stored but not implied by the keys, or the reverse.
  std::set<std::string> wrong_rows();

 private:
  std::uint64_t last_id_ = 0;
};

}  // namespace ouro::strong::fake
