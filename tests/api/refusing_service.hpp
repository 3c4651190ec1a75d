// A service of strong buckets that rejects every request. Tests override what they need.
#pragma once

#include "kv/model/index/query.hpp"
#include "runtime/coroutine.hpp"
#include "strong/service.hpp"

#include <memory>
#include <string>
#include <vector>

namespace ouro::strong {

class RefusingService : public Service {
 public:
  Task<TableSurvey> survey_tables(Target) override { co_return TableSurvey(); }
  Task<Outcome<std::vector<StreamPage>>> read_stream(Target, std::vector<unsigned>,
                                                     StreamCall) override {
    return refuse<std::vector<StreamPage>>();
  }
  Task<Outcome<Inventory>> inventory(Target, unsigned, InventoryCall) override {
    return refuse<Inventory>();
  }
  Task<Outcome<IndexListing>> scan_index(Target, IndexScan) override {
    return refuse<IndexListing>();
  }
  Task<Outcome<std::vector<IndexProgress>>> index_progress(Target,
                                                           std::vector<std::uint64_t>) override {
    return refuse<std::vector<IndexProgress>>();
  }
  Task<Outcome<Reserved>> reserve(Target, std::string, Reserve) override {
    return refuse<Reserved>();
  }
  Task<Outcome<Lease>> grant_lease(Target, std::uint64_t, Caller) override {
    return refuse<Lease>();
  }
  Task<Outcome<Lease>> renew_lease(Target, Revision, Caller) override { return refuse<Lease>(); }
  Task<Outcome<Lease>> show_lease(Target, Revision) override { return refuse<Lease>(); }
  Task<Outcome<void>> revoke_lease(Target, Revision, Caller) override { return refuse<void>(); }
  Task<Outcome<LockGrant>> acquire_lock(Target, Acquire) override { return refuse<LockGrant>(); }
  Task<Outcome<void>> release_lock(Target, Fence, Caller) override { return refuse<void>(); }
  Task<Outcome<HeldLock>> show_lock(Target, std::string) override { return refuse<HeldLock>(); }
  Task<Outcome<HeldLocks>> list_locks(Target, std::string, std::size_t) override {
    return refuse<HeldLocks>();
  }
  Task<Outcome<Listing>> list(Target, List) override { return refuse<Listing>(); }
  Task<Outcome<std::map<std::uint32_t, ShardHistory>>> history(Target) override {
    return refuse<std::map<std::uint32_t, ShardHistory>>();
  }
  Task<Outcome<std::unique_ptr<Feed>>> watch(Target, Watch) override {
    return refuse<std::unique_ptr<Feed>>();
  }
  Task<Outcome<TxnResult>> execute(Target, Txn) override { return refuse<TxnResult>(); }
  Task<Outcome<kv::QueryPage>> query(Target, IndexQuery) override {
    return refuse<kv::QueryPage>();
  }

 private:
  template <class T>
  static Task<Outcome<T>> refuse() {
    co_return Failure();
  }
};

}  // namespace ouro::strong
