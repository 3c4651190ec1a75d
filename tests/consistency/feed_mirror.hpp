// A copy of a prefix that a watch with marks keeps, and its states at resolved stamps.
#pragma once

#include "tests/consistency/rest_client.hpp"

#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::consistency {

/// For keys that exist from the start and are never deleted. Times are compared as text.
class FeedMirror {
 public:
  /// Gets states that must consist of whole transactions, with a description.
  using Audit = std::function<void(const Values&, const std::string&)>;

  FeedMirror(RestClient& client, std::string prefix, Audit audit)
      : client_(client), prefix_(std::move(prefix)), audit_(std::move(audit)) {}

  bool is_polling() const { return polling_; }
  /// One long poll through any node. At each `resolved`, audits that stamp and an earlier one.
  Task<bool> poll();
  /// The next poll begins a new first copy.
  void restart() { copy_ = Copy(); }
  /// Polls until the mirror equals `stored`.
  Task<void> verify(Values stored);

 private:
  struct Put {
    std::string time, key, value;
  };
  struct Copy {
    std::string cursor = "0";
    bool listed = false;
    Values base{};            // at `listed`
    std::vector<Put> puts{};  // after it
    Values etags{};
    std::string first_resolved{}, resolved{};
  };

  void take(const Json& event);
  void resolve(const std::string& time);
  Values state_at(const std::string& time) const;

  RestClient& client_;
  const std::string prefix_;
  const Audit audit_;
  Copy copy_;
  bool polling_ = false;
};

}  // namespace ouro::consistency
