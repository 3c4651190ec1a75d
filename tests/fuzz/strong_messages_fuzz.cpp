// The messages, rows and cursors of strong buckets: refused, or decoded to something that encodes
// stably. A transaction that passes validation can be planned and evaluated.
#include "base/check.hpp"
#include "strong/model/cursors.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/evaluate.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

using namespace ouro;
using namespace ouro::strong;

namespace {

template <class T>
void check_stable(const SharedBytes& input) {
  const std::optional<T> row = from_bytes<T>(input);
  if (!row) return;
  const SharedBytes bytes(to_bytes(*row));
  const std::optional<T> again = from_bytes<T>(bytes);
  check(again && to_bytes(*again) == bytes.view());
}

void evaluate_on_absent_keys(const Txn& txn) {
  const KeyLayout layout{"bucket", "/", 1, 4};
  const TxnPlan plan = plan_txn(txn, layout);
  check(plan.shards[0].shard == home_of(txn, layout));
  std::vector<ShardRead> reads;
  reads.reserve(plan.shards.size());
  for (const ShardPlan& shard : plan.shards)
    reads.push_back({1, 0, std::vector<KeyState>(shard.reads.keys.size())});
  const LeaseTable leases;
  const LockTable locks;
  const Evaluation evaluation = evaluate(txn, plan, reads, {leases, locks});
  if (std::holds_alternative<Failure>(evaluation.outcome))
    for (const Part& part : evaluation.parts) check(part.writes.empty());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const SharedBytes input(std::string(reinterpret_cast<const char*>(data), size));
  if (const std::optional<ShardRequest> request = decode_shard_request(input)) {
    const SharedBytes bytes = encode_shard_request(*request);
    const std::optional<ShardRequest> again = decode_shard_request(bytes);
    check(again && encode_shard_request(*again).view() == bytes.view());
    const auto* const call = std::get_if<TxnCall>(&*request);
    if (call != nullptr && !check_txn(call->txn)) evaluate_on_absent_keys(call->txn);
  }
  const SharedBytes response = encode_shard_response(decode_shard_response(input));
  check(encode_shard_response(decode_shard_response(response)).view() == response.view());

  check_stable<StateRow>(input);
  check_stable<KeyRow>(input);
  check_stable<ReceiptRow>(input);
  check_stable<HoldRow>(input);
  check_stable<DecisionRow>(input);
  check_stable<LeaseRow>(input);
  check_stable<PlaceRow>(input);
  check_stable<EventRow>(input);
  check_stable<StreamRow>(input);
  check_stable<PinRow>(input);
  check_stable<Cursor>(input);
  return 0;
}
