// How many operations a second does a server carry, and how long does each take?
#pragma once

#include "base/histogram.hpp"
#include "base/result.hpp"
#include "client/credentials.hpp"
#include "client/endpoint.hpp"
#include "client/load/session.hpp"

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace ouro::client {

struct LoadOptions {
  std::vector<Endpoint> nodes;  ///< Connections are dealt out to them in turn.
  std::size_t connections = 64;
  std::chrono::nanoseconds warm_up{0};  ///< What ends within it is not counted.
  std::chrono::nanoseconds duration = std::chrono::seconds(10);
  /// Operations a second, whatever the server does: open loop. Each is timed from the moment at
  /// which it was due, so that a server which stops for a while cannot hide it ("coordinated
  /// omission", G. Tene). 0: closed loop, each connection asks again when it was answered.
  double rate = 0;
  /// Called about once a second with all that was counted so far.
  std::function<void(const struct LoadResult&)> progress;
  /// For nodes with TLS. A token is sent by the sessions, not taken from here.
  Credentials credentials{};
  std::string alpn{};  ///< The application protocol that TLS offers; may be empty.
  /// If set, the index in `nodes` that gets an operation. It waits there for one of the node's
  /// connections, and counts as in flight meanwhile.
  std::function<std::size_t(const Operation&)> route{};
  /// If set, it is called for each operation that got its response, whether good or bad.
  std::function<void(const Operation&)> answered{};
};

struct LoadResult {
  std::array<HistogramCounts, action_count> latency;  ///< By Action, in nanoseconds.
  std::uint64_t failed = 0;  ///< Answered, but not as was asked; they are in `latency` too.
  std::map<unsigned, std::uint64_t> refusals;  ///< The failed ones by Session::Taken::status.
  std::uint64_t lost = 0;                      ///< Connections that broke; they are opened anew.
  std::uint64_t unfinished = 0;  ///< Due within the time and not answered in it (open loop).
  double seconds = 0;

  std::uint64_t operations() const;
  HistogramCounts all() const;
};

/// Operations until the time is over or there are none any more.
using OperationSource = std::function<std::optional<Operation>()>;

/// One thread, which waits for nothing but the sockets. Errors: unreachable, if no connection can
/// be opened at the beginning; connection_lost, if none is left later; untrusted and
/// invalid_argument for certificates.
Result<LoadResult> run_load(const LoadOptions& options, const SessionMaker& make_session,
                            const OperationSource& next);

}  // namespace ouro::client
