// What a request has done so far. It becomes a kv::SlowRequest if the request turns out to be slow.
#pragma once

#include "kv/flow/statistics.hpp"
#include "kv/journey.hpp"
#include "kv/request.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {
struct QueryBody;
}

namespace ouro::api {

struct RequestProfile {
  /// What the path does not say. A request for one key needs none, and so copies no text.
  struct Subject {
    kv::KeyName name;  ///< Of the slowest operation.
    std::shared_ptr<const kv::QueryBody> query;
    std::string index;                ///< Of a DynamoDB table.
    std::vector<std::string> fields;  ///< Tested, besides those of `query`.
  };

  kv::Journey stages{};
  std::uint64_t operations = 0, examined = 0, request_bytes = 0, page_bytes = 0;
  Duration slowest{};                            ///< The time of the slowest operation,
  kv::Operation operation = kv::Operation::get;  ///< its kind,
  kv::Ended ended = kv::Ended::ok;               ///< and its outcome.
  std::optional<Subject> named{};
  bool mostly_failed = false;  ///< Set for a batch, whose status does not show that.

  Subject& subject() { return named ? *named : named.emplace(); }
  /// From the arrival to the end of the last operation.
  Duration elapsed() const { return stages.queue + stages.coordinate; }

  /// Adds an operation that has just ended, and returns whether it is the slowest. Operations run
  /// concurrently, so a stage counts with its longest time.
  bool add(kv::Operation kind, kv::Ended outcome, const kv::Journey& journey) {
    const Duration began =
        operations++ == 0 ? journey.queue : std::min(stages.queue, journey.queue);
    for (const auto& [name, stage] : kv::journey_stages)
      stages.*stage = std::max(stages.*stage, journey.*stage);
    stages.queue = began;
    stages.coordinate = journey.queue + journey.coordinate - began;
    if (journey.coordinate < slowest) return false;
    slowest = journey.coordinate;
    operation = kind;
    ended = outcome;
    return true;
  }
};

}  // namespace ouro::api
