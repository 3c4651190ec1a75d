#include "strong/model/txn_limits.hpp"

#include "cluster/state/state.hpp"
#include "cluster/state/view.hpp"

namespace ouro::strong {

const TxnLimits& limits_of(const cluster::BucketProperties& bucket) {
  // Twice DynamoDB's 4 MB, which does not count the syntax of JSON.
  constexpr std::size_t size = std::size_t{8} << 20;
  static constexpr TxnLimits of_values;
  static constexpr TxnLimits of_tables{.value_size = cluster::StateLimits::table_item_bytes,
                                       .read_size = size,
                                       .write_size = size,
                                       .request_size = size,
                                       .json_size = 2 * size,  // a condition and a write per item
                                       .receipt_ms = ShardTime{15} * 60'000};
  return bucket.type == cluster::BucketType::dynamodb ? of_tables : of_values;
}

}  // namespace ouro::strong
