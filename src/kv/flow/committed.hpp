// A batch from a coroutine: completes when it is acknowledged.
#pragma once

#include "engine/db.hpp"
#include "runtime/reply.hpp"

#include <memory>
#include <utility>

namespace ouro::kv {

/// For changes that no HomeStore has to know of. Borrows the database.
inline Task<Status> committed(engine::Db& db, engine::Batch batch, engine::Durability durability) {
  using Committed = Result<engine::Sequence>;
  auto start = [&](Reply<Committed> reply) {
    const auto done = std::make_shared<Reply<Committed>>(std::move(reply));
    const Status queued = db.commit(std::move(batch), durability,
                                    [done](Committed committed) { (*done)(std::move(committed)); });
    if (!queued) (*done)(queued.error());
  };
  auto waiting = await_reply<Committed>(start);
  const Committed answer = co_await std::move(waiting);
  if (!answer) co_return answer.error();
  co_return Status();
}

}  // namespace ouro::kv
