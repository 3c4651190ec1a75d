#include <ouro/sdk/lease.hpp>

#include "client/sdk/lease_keeper.hpp"

namespace ouro::sdk {

Outcome<Lease> Lease::grant(const Bucket& bucket, const LeaseOptions& options) {
  Outcome<std::shared_ptr<LeaseKeeper>> keeper =
      LeaseKeeper::grant(bucket.transport_, bucket.name_, options);
  if (!keeper) return keeper.error();
  return Lease(*std::move(keeper));
}

Lease::~Lease() { revoke(); }

const std::string& Lease::id() const { return keeper_->id(); }

bool Lease::held() const { return keeper_->valid(); }

bool Lease::wait_until_lost(Milliseconds wait) const { return keeper_->wait_until_invalid(wait); }

Outcome<void> Lease::renew() const { return keeper_->renew(); }

Outcome<void> Lease::revoke() { return keeper_ ? keeper_->revoke() : Outcome<void>(); }

}  // namespace ouro::sdk
