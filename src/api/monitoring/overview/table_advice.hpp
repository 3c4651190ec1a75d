// Advice on DynamoDB tables: settings that the cluster does not meet, and failing triggers. Pure.
#pragma once

#include "api/monitoring/documents/document.hpp"
#include "api/monitoring/overview/advice.hpp"
#include "cluster/state/state.hpp"
#include "cluster/state/tables.hpp"

#include <string>
#include <vector>

namespace ouro::api {

/// The members that are not known to encrypt all their files, by name.
struct EncryptionGaps {
  std::vector<std::string> plain{};
  std::vector<std::string> silent{};
};

/// From the documents "vitals". Members that were declared lost do not count, and one that does not
/// respond counts by its last report in the metadata.
[[nodiscard]] EncryptionGaps encryption_gaps(const cluster::State& state,
                                             const std::vector<NodeDocument>& vitals);

struct UnmetSetting {
  std::string text;  ///< Continues "the table asks for".
  std::string fix;

  auto operator<=>(const UnmetSetting&) const = default;
};

[[nodiscard]] std::vector<UnmetSetting> unmet_settings(const cluster::TableProtection& wanted,
                                                       const cluster::State& state,
                                                       const std::string& bucket,
                                                       const EncryptionGaps& gaps);

/// One element for each bucket and unmet setting, which names all its tables.
[[nodiscard]] std::vector<Advice> table_advice(const cluster::State& state,
                                               const std::vector<NodeDocument>& vitals);

/// One element for each trigger that is stuck, slow or not running, and one if it has dead letters.
[[nodiscard]] std::vector<Advice> trigger_advice(const cluster::State& state, WallTime now);

}  // namespace ouro::api
