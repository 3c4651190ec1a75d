// Charges the requests of one event loop to their users and buckets.
#pragma once

#include "api/usage/account.hpp"
#include "api/usage/node_usage.hpp"
#include "runtime/clock.hpp"
#include "runtime/http.hpp"
#include "runtime/loop_queue.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace ouro::kv {
class AdmissionController;
}

namespace ouro::security {
struct Principal;
}

namespace ouro::api {

struct Match;

/// For use on its loop only. Borrows its arguments.
class Meter {
 public:
  /// Of each kind. Names beyond it share other_accounts until some fall idle.
  static constexpr std::size_t accounts_max = 4096;

  Meter(NodeUsage& node, LoopQueue& queue, kv::AdmissionController& admission, const Clock& clock)
      : node_(node), queue_(queue), admission_(admission), clock_(clock) {}

  /// Chooses the accounts of an authenticated request; see accounts_of(). `principal` may be null.
  void open(const HttpHead& head, const Match& match, const security::Principal* principal);
  /// A batch without a user belongs to the first bucket that it names.
  void open_batch(RequestAccounts& accounts, std::string_view body);
  /// Counts the response.
  void close(const HttpHead& head, const HttpResponse& response);

  /// An invalid name gives other_accounts. The reference is valid until the next tick().
  const std::shared_ptr<Account>& bucket(std::string_view name);

  /// Passes the counts on to the node. Call it several times a second.
  void tick(Instant now);
  LoopQueue& queue() { return queue_; }

 private:
  using Accounts = std::map<std::string, std::shared_ptr<Account>, std::less<>>;

  static const std::shared_ptr<Account>& account(Accounts& accounts, std::string_view name);
  void set_bucket(RequestAccounts& accounts, std::string_view encoded);
  void set_user(RequestAccounts& accounts, const security::Principal* principal, bool limited);

  NodeUsage& node_;
  LoopQueue& queue_;
  kv::AdmissionController& admission_;
  const Clock& clock_;
  ByAccount<Accounts> accounts_;
  Instant window_began_{};
};

}  // namespace ouro::api
