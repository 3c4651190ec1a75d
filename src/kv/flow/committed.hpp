// A batch from a coroutine: completes when it is acknowledged.
#pragma once

#include "engine/db.hpp"
#include "runtime/reply.hpp"

#include <memory>
#include <utility>

namespace ouro::kv {

/// Borrows the database. `on_queued`, if given, is called at once if the engine accepts the batch.
inline Task<Status> committed(engine::Db& db, engine::Batch batch, engine::Durability durability,
                              std::move_only_function<void()> on_queued) {
  using Committed = Result<engine::Sequence>;
  auto start = [&](Reply<Committed> reply) {
    const auto done = std::make_shared<Reply<Committed>>(std::move(reply));
    const Status queued = db.commit(std::move(batch), durability,
                                    [done](Committed committed) { (*done)(std::move(committed)); });
    if (!queued) (*done)(queued.error());
    if (queued && on_queued) on_queued();
  };
  auto waiting = await_reply<Committed>(start);
  const Committed answer = co_await std::move(waiting);
  if (!answer) co_return answer.error();
  co_return Status();
}

/// For changes that no HomeStore has to know of.
inline Task<Status> committed(engine::Db& db, engine::Batch batch, engine::Durability durability) {
  return committed(db, std::move(batch), durability, {});
}

}  // namespace ouro::kv
