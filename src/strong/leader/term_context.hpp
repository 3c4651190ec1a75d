// What all parts of a leader's state machine share.
#pragma once

#include "strong/leader/calls.hpp"
#include "strong/leader/cut/logged_pins.hpp"
#include "strong/leader/cut/write_pause.hpp"
#include "strong/leader/effects.hpp"
#include "strong/leader/hold_queue.hpp"
#include "strong/leader/journal.hpp"
#include "strong/leader/key_reader.hpp"
#include "strong/leader/key_remover.hpp"
#include "strong/leader/log/old_row_reader.hpp"
#include "strong/leader/ownership.hpp"
#include "strong/model/index/index_catalog.hpp"
#include "strong/model/leases.hpp"
#include "strong/model/locks.hpp"
#include "strong/model/plan.hpp"
#include "strong/model/restore_gate.hpp"

#include <utility>

namespace ouro::strong {

/// It lives for one term, on the shard's loop. Its tables include pending writes.
struct TermContext {
  TermContext(Leadership& leadership, KeyLayout key_layout)
      : host(leadership), layout(std::move(key_layout)) {}

  std::uint32_t shard() const { return host.facts().shard; }
  RestoreGate restore_gate() const { return {host.facts().bucket, host.restore_locks()}; }
  UniqueId next_id() { return {shard(), host.facts().era, host.facts().term, ++last_serial}; }

  Leadership& host;
  KeyLayout layout;  ///< For the leader's own requests. A client's request brings its layout.
  Ownership ownership{layout, shard()};
  Effects effects{host, layout};
  LeaderMemory memory{host.budget()};
  Journal journal{host, effects, memory};
  Calls calls{journal, memory};
  HoldQueue holds{effects};
  WritePause pause{effects};
  LoggedPins pins{host, effects, journal};
  IndexCatalog indexes;
  KeyReader reader{effects, journal, ownership, indexes};
  OldRowReader old_rows{host, effects, journal};
  KeyRemover remover{{journal, holds, reader, ownership, pause, pins, old_rows}};
  LeaseTable leases;  ///< Empty except in shard 0.
  LockTable locks;    ///< Empty except in shard 0.
  std::uint64_t last_serial = 0;
};

}  // namespace ouro::strong
