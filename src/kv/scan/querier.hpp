// Queries through a secondary index, or through the key index.
#pragma once

#include "kv/model/index/query.hpp"
#include "kv/request.hpp"
#include "kv/scan/lister.hpp"
#include "runtime/task.hpp"

#include <memory>
#include <string>

namespace ouro::kv {

struct IndexQuery {
  /// The bucket, the quorum, the deadline, and the limit and cursor of this page.
  List list;
  std::string index;                      ///< Empty: the key index.
  std::shared_ptr<const QueryBody> body;  ///< Its `limit` and `cursor` are ignored.
};

/// Serves the clients of one event loop; for use on that loop only.
///
/// With majorities, each key is judged by a version that contains every write acknowledged before
/// the query began. Failures: those of Lister; unknown_index, index_building, too_many, wrong_type;
/// bad_body for a wrong prefix or cursor. For the key index, index_building means that the
/// caller must filter a scan instead.
class Querier {
 public:
  virtual ~Querier() = default;
  virtual Task<Outcome<QueryPage>> query(IndexQuery request) = 0;
};

/// Failure wrong_type if the bucket holds counters or sets.
std::optional<Failure> check_queryable(const cluster::View& view, const std::string& bucket);

}  // namespace ouro::kv
