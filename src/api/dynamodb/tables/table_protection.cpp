#include "api/dynamodb/tables/table_protection.hpp"

#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"

#include <utility>
#include <vector>

namespace ouro::api::ddb {

std::optional<ApiError> ProtectionOffer::admit(const cluster::TableProtection& before,
                                               const cluster::TableDefinition& table) const {
  if (records) return std::nullopt;
  cluster::TableProtection added = table.protection;
  if (before.encrypted) added.encrypted = false;
  if (added.kms_key == before.kms_key) added.kms_key.clear();
  if (before.recovery_days != 0) added.recovery_days = 0;
  const std::vector<UnmetSetting> unmet = unmet_settings(added, *state, bucket, gaps);
  if (unmet.empty()) return std::nullopt;

  std::vector<std::string> operands{bucket, "aws_settings=record"};
  if (!state->strong.contains(bucket))
    operands.insert(operands.end(), {"conflict=strong", "type=dynamodb", "shards=4"});
  std::string message = "Table " + table.name + " asks for " + unmet.front().text +
                        ". Remedy: " + unmet.front().fix +
                        ". To record such settings without meeting them, run `" +
                        shell_command(with_operands({"ouro", "bucket", "set"}, operands)) + "`";
  if (added.recovery_days != 0)
    message +=
        ". If Terraform has just created this table, it is now tainted, and the next apply "
        "destroys it: run `terraform untaint` first";
  return invalid(std::move(message));
}

}  // namespace ouro::api::ddb
