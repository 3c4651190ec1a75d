// The state of the modelled bucket, and the search for a serial order of its history.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

using Byte = std::uint8_t;
using Rows = Byte;            // A bit per row. Shard n has rows 3n to 3n + 2.
using Cells = std::uint32_t;  // Four bits per row.
constexpr int shards = 3, requests_max = 4, pending_max = 3;

constexpr Rows rows_of(int shard) { return Rows(7 << 3 * shard); }
constexpr int lowest(Rows rows) { return __builtin_ctz(rows); }
constexpr int highest(Rows rows) { return 31 - __builtin_clz(rows); }
constexpr int cell(Cells cells, Rows row) { return row ? int(cells >> 4 * lowest(row) & 15) : 0; }
constexpr Cells only(Cells cells, Rows rows) {
  Cells mask = (rows | rows << 12) & 0x000f000f;
  mask = (mask | mask << 6) & 0x03030303;
  return cells & ((mask | mask << 3) & 0x11111111) * 15;
}
constexpr Cells with(Cells cells, Rows rows, int value) {
  return only(cells, ~rows) | only(0x11111111u * value, rows);
}

// Row 1 is a lease, which any write ends. The first values of the `leased` keys are attached to it,
// and read as `gone` once it has ended.
constexpr Rows lease = 2;
constexpr int gone = 15;
constexpr Rows attached(Cells values, Rows leased) {
  for (Rows row = 1; row; row <<= 1)
    if (cell(values, row)) leased &= ~row;
  return leased;
}
constexpr Cells visible(Cells values, Rows leased, bool ended) {
  return ended ? with(values, attached(values, leased), gone) : values;
}

// Requests with the same operation are retries of each other. A key's value is the number of the
// operation that wrote it, from 1; a receipt's value is the number of the request.
struct Request {
  const char* name;
  int operation;
  Rows reads, writes;
  Rows guard = 0;  // Writes happen only if this row has the value `expected`.
  int expected = 0;
  Rows receipt = 0;
};

enum class Kind : Byte { none, prepare, write, decide, deliver, abort, forget };
enum class Phase : Byte { idle, gathering, releasing, logging, confirming, done };
enum class Outcome : Byte { unsent, open, succeeded, failed, refused };

struct Store {
  Cells values, etags;
  std::array<Byte, requests_max> prepared;  // Logged holds: the prepare's revision, or 0.
  std::uint16_t counter, decisions;
};
struct Entry {
  Kind kind;
  Byte request, revision, hidden;  // Hidden: of an earlier term, and missing from the overlay.
};
struct Leader {
  Store engine;
  std::array<Entry, pending_max> pending;
  std::array<Rows, requests_max> held;   // Holds in memory.
  std::array<Byte, requests_max> queue;  // Request numbers from 1, oldest first.
  Byte term, pending_count, queue_count;
  Byte answered;  // Per request: the hold here is the very one whose values home has.
};
struct Attempt {
  Cells seen;
  Phase phase;
  Rows todo, writes;
  Byte term, passed, awaited;          // Awaited: entries to commit before a reply without writes.
  Byte sent, decided, aborted, acked;  // Messages that exist; `sent` and `acked` are per shard.
  std::array<Byte, shards> revisions;
  Byte ended_early;            // The lease, as it was at the first hold.
  std::array<Byte, 2> unused;  // Padding would disturb fingerprints.
};
struct Operation {
  Cells seen;
  Outcome outcome;  // An indeterminate operation stays open.
  Byte follows;     // The operations that were answered before this one was sent.
  std::uint16_t applied;
};
struct State {
  std::array<std::array<Leader, 2>, shards> leaders;  // The current one, then a deposed one.
  std::array<Attempt, requests_max> attempts;
  std::array<Operation, requests_max> operations;
  std::uint16_t changes, copies, timeouts, unused;  // Faults that may still happen.
};

inline Byte answered_operations(const State& state) {
  Byte set = 0;
  for (int i = 0; i < requests_max; ++i) {
    const Outcome outcome = state.operations[i].outcome;
    if (outcome == Outcome::succeeded || outcome == Outcome::failed) set |= 1 << i;
  }
  return set;
}

// Whether some serial order respects real time, gives every answer and leaves the rows `compared`
// as in `last`. Open operations may be left out.
struct SerialOrder {
  const std::vector<Request>& requests;
  const State& state;
  Rows leased;
  Rows compared = 0;
  Cells last = 0;

  bool exists(Byte placed = 0, Cells values = 0) const {
    const Byte answered = answered_operations(state);
    if (!(answered & ~placed) && only(values ^ last, compared) == 0) return true;
    for (const Request& request : requests) {
      const Operation& operation = state.operations[request.operation];
      const Byte bit = 1 << request.operation;
      if ((placed & bit) || (operation.follows & ~placed)) continue;
      const Cells shown = visible(values, leased, cell(values, lease));
      const bool passes = cell(shown, request.guard) == request.expected;
      const bool fits = (answered & bit) && only(shown, request.reads) == operation.seen &&
                        passes == (operation.outcome == Outcome::succeeded);
      if (!fits && operation.outcome != Outcome::open) continue;
      if (exists(placed | bit, with(values, passes ? request.writes : 0, request.operation + 1)))
        return true;
    }
    return false;
  }
};
