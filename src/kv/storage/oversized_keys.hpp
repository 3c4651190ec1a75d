// Reads the records that have a marker in an index instead of rows (rule I1).
#pragma once

#include "base/result.hpp"
#include "engine/db.hpp"
#include "kv/model/index/index_schema.hpp"
#include "kv/model/object.hpp"
#include "ring/token.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

struct OversizedScan {
  const IndexSchema& index;
  std::string_view bucket;
  std::string prefix;  ///< Of the marker rows, up to their keys.
  std::uint64_t now = 0;
  std::function<bool(ring::Token)> is_wanted{};  ///< Empty: all are.
};

struct OversizedRecord {
  std::string_view key;
  ring::Token token = 0;
  const std::vector<Sibling>& live;
  std::size_t size = 0;  ///< Bytes.
};

/// In key order, until `visit` returns false. Skips markers whose record is gone, has expired or
/// has shrunk.
Status for_each_oversized(engine::Db& db, const OversizedScan& scan,
                          const engine::ReadOptions& options,
                          const std::function<bool(const OversizedRecord&)>& visit);

/// The first `limit` of these keys. Requires a limit above 0.
Result<std::vector<std::string>> first_oversized_keys(engine::Db& db, const OversizedScan& scan,
                                                      std::size_t limit,
                                                      const engine::ReadOptions& options = {});

}  // namespace ouro::kv
