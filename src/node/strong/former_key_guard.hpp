// Executes transactions in a strong bucket whose former generation may still have keys.
#pragma once

#include "cluster/state/view.hpp"
#include "kv/maintenance/former_keys.hpp"
#include "strong/service.hpp"

#include <string>

namespace ouro::node {

/// Applies kv::FormerKeys to the keys that a transaction writes. For use on one data loop. Borrows
/// its arguments.
class FormerKeyGuard final : public strong::WriteInterceptor {
 public:
  FormerKeyGuard(kv::FormerKeys& former, strong::Service& service,
                 const cluster::Metadata& metadata)
      : former_(former), service_(service), metadata_(metadata) {}

  [[nodiscard]] bool intercepts(const std::string& bucket) const override;
  Task<strong::Outcome<strong::TxnResult>> execute(strong::Target target, strong::Txn txn) override;

 private:
  kv::FormerKeys& former_;
  strong::Service& service_;
  const cluster::Metadata& metadata_;
};

}  // namespace ouro::node
