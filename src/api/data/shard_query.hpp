// Queries through an index of a strong bucket.
#pragma once

#include "api/http/route.hpp"
#include "kv/model/index/query.hpp"
#include "strong/index_requests.hpp"

#include <memory>
#include <string>
#include <vector>

namespace ouro::api {

/// An index as it was defined when a request arrived, which is what the request is authorized for.
/// For use on the request's loop, whose services outlive it.
class ShardQuery {
 public:
  /// The key of `index` is its name. It need not exist.
  ShardQuery(const Services& services, const kv::KeyName& index);

  /// What all keys begin with that a query with `prefix` can find.
  std::string key_prefix(const std::string& prefix) const;
  /// The paths whose letter case the index ignores.
  std::vector<std::string> caseless_paths() const;

  /// Fails with cursor_too_old if the index has been replaced.
  Task<Checked<kv::QueryPage>> read(strong::IndexQuery page, Instant deadline) const;

 private:
  const Services& services_;
  std::string bucket_;
  std::shared_ptr<const cluster::View> view_;
  const cluster::IndexDefinition* definition_;  // of view_; may be null
};

}  // namespace ouro::api
