// The pages of a query, with or without an index.
#pragma once

#include "api/data/page_source.hpp"
#include "kv/model/index/query.hpp"
#include "kv/scan/querier.hpp"

#include <functional>
#include <memory>
#include <string>

namespace ouro::api {

/// A scan with values, in key order.
struct ValueScan {
  std::function<Task<Checked<kv::Listing>>(kv::List)> read;
  bool snapshot = false;          ///< Its pages show one cut, which its cursors name.
  Reservation* memory = nullptr;  ///< Learns the size of each page.
};

/// For a strong bucket. The expiry times of its values are relative.
ValueScan shard_values(const Services& services, bool snapshot);
/// For a bucket of either kind.
ValueScan value_scan(const Services& services, const std::string& bucket, bool snapshot);

/// Filters a key scan. `list` has the bucket, the quorum, and the limit, cursor and deadline of the
/// page. The query and the view must outlive the task.
Task<Checked<kv::QueryPage>> filter_scan(ValueScan scan, kv::List list, const kv::QueryBody& query,
                                         const cluster::View& view, const Services& services);

/// The cursor, limit and deadline of `query` are replaced by those of each PageRequest. `snapshot`
/// is for a strong bucket.
std::unique_ptr<PageSource> query_pages(const Services& services, kv::IndexQuery query,
                                        bool snapshot);

}  // namespace ouro::api
