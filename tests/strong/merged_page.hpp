// Runs a PageMerge against all shards of a FakeBucket.
#pragma once

#include "strong/model/encoding.hpp"
#include "strong/model/page_merge.hpp"
#include "tests/strong/fake_bucket.hpp"

#include <cstddef>
#include <functional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::strong::fake {

struct MergeRun {
  std::string state = "ok";  ///< As state_of().
  IndexListing listing{};
  std::vector<std::size_t> calls{};  ///< Of each round.
  std::size_t traffic = 0;           ///< Bytes of all calls and responses.
};

/// Calls `interfere` after the first round.
inline MergeRun merge_page(FakeBucket& bucket, PageOrder order, bool outlined = true,
                           const std::function<void()>& interfere = {}) {
  const std::vector<std::uint32_t> shards = bucket.layout().all();
  PageMerge merge(std::move(order), shards.size(), outlined);
  MergeRun run;
  for (auto round = merge.next_round(true); !round.empty(); round = merge.next_round(true)) {
    std::vector<ShardResponse> responses;
    for (const PageMerge::Ask& ask : round) {
      const Awaited awaited = bucket.start(shards[ask.place], ask.call);
      if (!*awaited) return {"waiting"};
      run.traffic +=
          encode_shard_request(ask.call).size() + encode_shard_response(**awaited).size();
      responses.push_back(**awaited);
    }
    if (const auto failure = merge.take(std::move(responses)))
      return {std::string(name(failure->code))};
    run.calls.push_back(round.size());
    if (interfere && run.calls.size() == 1) interfere();
  }
  run.listing = std::move(merge).finish().listing;
  return run;
}

}  // namespace ouro::strong::fake
