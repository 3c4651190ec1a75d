// The sessions of one client, for all its threads.
#pragma once

#include "client/sdk/process_local.hpp"
#include "client/sdk/retry.hpp"
#include "client/sdk/write_session.hpp"

#include <cstdint>
#include <mutex>
#include <string_view>

namespace ouro::sdk {

/// A SessionPool with the system's clock and random ids. A child process uses none of its parent's
/// sessions. Thread-safe.
class SessionSource {
 public:
  Session acquire();
  void release(const Session& session);
  /// Forgets the idle sessions and the cluster's time.
  void reset();

  /// `time` is the header Ouro-Time, or empty, of a response that has just arrived.
  void observe(std::string_view time, TimePoint sent);

 private:
  std::mutex mutex_;
  OwningProcess owner_;
  SessionPool pool_;
};

/// Records a failed attempt. Returns true if the write continues at once under a new key.
bool fail_or_renew(WriteAttempts& write, const FailedAttempt& failed);

}  // namespace ouro::sdk
