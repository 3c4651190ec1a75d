// An index that is built, used and dropped again and again while clients write.
#pragma once

#include "tests/consistency/rest_client.hpp"

#include <string>
#include <utility>

namespace ouro::consistency {

/// Each generation has its own name, so that a delayed request cannot affect a later one.
class RotatingIndex {
 public:
  RotatingIndex(RestClient& client, std::string stem, Json definition)
      : client_(client), stem_(std::move(stem)), definition_(std::move(definition)) {}

  /// One request toward a ready index; a failed one is dropped with one of its duplicates. Calls
  /// must not overlap. Returns whether the request was acknowledged.
  Task<bool> advance();
  /// The same, but a ready index is sometimes dropped.
  Task<bool> rotate();
  /// For a healthy cluster.
  Task<void> make_ready();

  /// "/NAME" of the present generation.
  std::string path() const { return "/" + stem_ + std::to_string(generation_); }
  /// The generation, or 0 unless it was reported ready and no drop has been sent.
  unsigned ready() const { return state_ == State::ready ? generation_ : 0; }
  /// Whether it has been ready ever since ready() returned `earlier`.
  bool ready_since(unsigned earlier) const { return earlier != 0 && earlier == ready(); }

 private:
  enum class State : std::uint8_t { absent, building, ready, dropping };

  Task<bool> create();
  Task<bool> poll();
  Task<bool> drop();

  RestClient& client_;
  const std::string stem_;
  const Json definition_;
  unsigned generation_ = 1;
  State state_ = State::absent;
  std::string last_status_;
};

/// The `code` field of a response; empty if it has none.
std::string error_code_of(const RestResponse& response);

}  // namespace ouro::consistency
