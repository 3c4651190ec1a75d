// The bodies and conditional headers of requests to strong buckets: each is rejected as the
// client's error, or parsed to a request within the limits.
#include "api/keys/txn_json.hpp"
#include "api/strong/conditions.hpp"
#include "api/strong/request_json.hpp"
#include "base/check.hpp"

#include <cstddef>
#include <cstdint>
#include <string_view>

using namespace ouro;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto txn = api::parse_txn(text)) {
    check(txn->compare.size() + txn->then.size() + txn->otherwise.size() > 0);
    check(txn->compare.size() <= strong::txn_items_max);
    for (const strong::Compare& compare : txn->compare)
      check(compare.op <= strong::Compare::Op::not_equal ||
            compare.target == strong::Compare::Target::number);
    for (const auto* const branch : {&txn->then, &txn->otherwise}) {
      check(branch->size() <= strong::txn_items_max);
      for (const strong::Operation& operation : *branch)
        check(!operation.key.empty() && operation.key.size() <= kv::key_size_max);
    }
  } else {
    check(txn.error().status == 400 || txn.error().status == 413);
  }
  if (const auto ttl = api::parse_lease_ttl(text))
    check(*ttl >= 1 && *ttl <= strong::lease_ttl_seconds_max);
  if (const auto acquire = api::parse_acquire(text))
    check(acquire->wait <= std::chrono::seconds(strong::lock_wait_seconds_max));
  if (const auto fence = api::parse_fence(text)) check(fence->lock.size() < text.size());
  for (const strong::Revision etag : api::parse_etags(text).etags) check(etag != 0);
  return 0;
}
