// Decides whether a table may have a stream, encryption or point-in-time recovery. Pure.
#pragma once

#include "api/dynamodb/api_error.hpp"
#include "api/monitoring/overview/table_advice.hpp"

#include <memory>
#include <optional>
#include <string>

namespace ouro::api::ddb {

/// What the cluster provides for the tables of one bucket.
struct ProtectionOffer {
  std::shared_ptr<const cluster::State> state{};
  std::string bucket{};
  bool records = false;  ///< Unmet settings are accepted.
  EncryptionGaps gaps{};

  /// ValidationException if `table` has a setting that is not met and that `before` lacks.
  [[nodiscard]] std::optional<ApiError> admit(const cluster::TableProtection& before,
                                              const cluster::TableDefinition& table) const;
};

}  // namespace ouro::api::ddb
