// The faults that background work finds in the keys of one event loop.
#pragma once

#include "api/http/node_fault.hpp"
#include "base/published.hpp"
#include "kv/repair/desk.hpp"
#include "kv/storage/request_archive.hpp"

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {

/// look() is for that loop; current() is for any thread. The texts name no keys, because users who
/// may see none can read them.
class DataFaults {
 public:
  /// `retaining` is a bucket that rejects keys of its former generation, or empty.
  void look(const kv::ScrubReport& scrub, const std::string& retaining,
            kv::ArchivePressure archive = {}) {
    std::vector<api::NodeFault> faults;
    if (scrub.replicas_differ)
      faults.push_back({.code = "replicas_differ",
                        .text = "has keys that differ from another replica although both have seen "
                                "the same writes: write their correct values again. This is "
                                "reported until a later scrub (ouro scrub start) finds none",
                        .fix = "ouro repair status"});
    if (!retaining.empty())
      faults.push_back({.code = "keys_retained",
                        .text = "holds keys that were written before bucket " + retaining +
                                " was configured and that it now rejects, so they cannot be read: "
                                "the log names the limit or type that must change",
                        .fix = "ouro node logs --level warn"});
    if (archive.retries)
      faults.push_back({.code = "idempotency_keys_high",
                        .text = "is running out of room for the idempotency keys of the last ten "
                                "minutes, after which it rejects such writes to busy keys: "
                                "raise memory_mib, or send session keys as the client libraries do",
                        .fix = "ouro node config"});
    if (archive.unsynced)
      faults.push_back(
          {.code = "unsynced_records_high",
           .text = "is running out of room for the records that it keeps while a member is "
                   "unreachable, after which a retry or a renewal on that member can undo a "
                   "change: bring the member back, or declare it lost",
           .fix = "ouro cluster status"});
    if (faults != current())
      faults_.publish(std::make_shared<const std::vector<api::NodeFault>>(std::move(faults)));
  }

  std::vector<api::NodeFault> current() const {
    const auto faults = faults_.share();
    return faults ? *faults : std::vector<api::NodeFault>();
  }

 private:
  Published<std::vector<api::NodeFault>> faults_;
};

}  // namespace ouro::node
