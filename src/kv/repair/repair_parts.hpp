// What anti-entropy and its components borrow.
#pragma once

#include "base/lane.hpp"
#include "cluster/administration.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/flow/statistics.hpp"
#include "kv/hints/hint_arrivals.hpp"
#include "kv/repair/repair_limits.hpp"
#include "kv/replica/home_store.hpp"
#include "kv/transfer/transfer_receiver.hpp"
#include "runtime/world.hpp"

namespace ouro::kv {

struct RepairParts {
  engine::Db& db;
  HomeStore& home;
  TransferReceiver& receiver;
  Lane& lane;  ///< Blocking reads.
  Loop& loop;
  const cluster::Metadata& metadata;
  NodeId self;
  const cluster::Administration* administration = nullptr;  ///< Null: no boots are ever closed.
  RepairLimits limits = {};
  Statistics* statistics = nullptr;        ///< Null: nothing is counted.
  const HintArrivals* arrivals = nullptr;  ///< Null: no node keeps hints for this one.
};

}  // namespace ouro::kv
