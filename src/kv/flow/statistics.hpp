// What does the store count about itself?
//
// One object per event loop, given to all parts of the store as Collaborators::statistics. They add
// to it wherever they are; /metrics, the overview and the history read it from other threads and
// sum up the loops. Whoever needs another number adds a member here and names it in
// kv/flow/statistics_list.hpp: it is then in /metrics, and a test fails if the name is forgotten.
#pragma once

#include "base/counters.hpp"
#include "base/histogram.hpp"
#include "kv/request.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace ouro::kv {

// The values of labels, and how they are called.

enum class Operation : std::uint8_t { get, put, remove, scan };
constexpr auto names_of(Operation) {
  return std::to_array<std::string_view>({"get", "put", "delete", "scan"});
}

/// How an operation of a client ended.
enum class Ended : std::uint8_t {
  ok,           ///< Also when there was nothing to find.
  refused,      ///< The request itself was wrong, or not allowed to this bucket.
  unavailable,  ///< Too few replicas could be reached.
  timeout,
  overloaded,  ///< A bound was reached, and nothing was done.
  failed,      ///< The disk.
};
constexpr auto names_of(Ended) {
  return std::to_array<std::string_view>(
      {"ok", "refused", "unavailable", "timeout", "overloaded", "failed"});
}

/// Where the time of an operation goes.
enum class Stage : std::uint8_t {
  queue,       ///< From its arrival until the store took it up.
  coordinate,  ///< From then on until its answer: what the client waits for.
  replica,     ///< One request to another replica, there and back.
  storage,     ///< Reading or durably writing on this node.
};
constexpr auto names_of(Stage) {
  return std::to_array<std::string_view>({"queue", "coordinate", "replica", "storage"});
}

/// Why a replica was sent what it did not have, or not all of.
enum class RepairReason : std::uint8_t {
  read,     ///< It answered a read with less than others.
  lagging,  ///< It was looked at because it had missed writes.
};
constexpr auto names_of(RepairReason) {
  return std::to_array<std::string_view>({"read", "lagging"});
}

/// Why a hint was given up before its target had it. Anti-entropy then does its work.
enum class HintDrop : std::uint8_t {
  full,  ///< As many bytes as may wait for one target were waiting.
  old,   ///< Its target stayed away for too long; another owner has it.
  damaged,
};
constexpr auto names_of(HintDrop) {
  return std::to_array<std::string_view>({"full", "old", "damaged"});
}

/// Why work was turned away at the door.
enum class Refusal : std::uint8_t {
  writes,  ///< Too many changes are under way.
  reads,   ///< Too many reads wait for the disk.
  bytes,   ///< Too many bytes are held by requests under way.
  disk,    ///< The disk is nearly full.
  slow,    ///< Requests waited too long for their turn.
};
constexpr auto names_of(Refusal) {
  return std::to_array<std::string_view>({"writes", "reads", "bytes", "disk", "slow"});
}

/// A value for each value of a label.
template <class Label, class Value>
class By {
 public:
  using LabelType = Label;
  static constexpr std::size_t size = names_of(Label{}).size();

  Value& operator[](Label label) { return values_[static_cast<std::size_t>(label)]; }
  const Value& operator[](Label label) const { return values_[static_cast<std::size_t>(label)]; }

 private:
  std::array<Value, size> values_;
};

/// For its own loop to write, for any thread to read. Times in nanoseconds.
struct Statistics {
  // Operations of clients, at the node that they asked.
  By<Operation, By<Ended, Counter>> operations;
  By<Operation, By<Stage, Histogram>> latency;
  By<Operation, Counter> indeterminate;  ///< Answered: it may have happened or not.
  Histogram siblings_per_read;           ///< Values that a read found.
  Counter siblings_created;              ///< Writes that left a key with several values.
  Counter lww_discarded;                 ///< Concurrent values that gave way to a later one.
  Counter expired;                       ///< Values dropped at the end of their time.
  Counter replaced_unseen;               ///< Values that writes without a context replaced.
  Counter cut_by_merge;                  ///< Values for which a key's record had no room.
  Counter retries_found;                 ///< Writes that had been carried out before.
  Counter late_writes;                   ///< Rejected as overdue, or as attempt_too_old.
  Counter repeated_writes;               ///< Writes that had missed an earlier value.
  Counter forwarded;                     ///< Writes that another node coordinated.
  Counter frames_sent;                   ///< For each write and replica,
  Counter frame_messages;                ///< in so many messages.
  Counter frames_relayed;                ///< For each write and other region, with retries.
  Counter frames_not_relayed;            ///< Left to anti-entropy.
  Counter loop_hops;                     ///< Writes and frames passed to their home loop.

  // Replicas that differ.
  Counter digest_mismatches;
  By<RepairReason, Counter> read_repairs;
  Counter hedges;  ///< Reads that asked one more replica, for one was slow.

  // Writes for nodes that were away.
  Counter sloppy_writes;  ///< That counted a node which is no primary.
  Counter hints_stored, hints_delivered;
  By<HintDrop, Counter> hints_dropped;

  // Anti-entropy.
  Counter exchanges, exchanges_failed;    ///< Comparisons of an arc with one other owner.
  Counter differing_keys, repaired_keys;  ///< Found there, and mended there.
  Counter hand_overs_damaged;             ///< Arcs whose former owner could not read what it had.
  Counter dots_trimmed;                   ///< Rows of the dot log that all owners had seen.

  // Scans and feeds.
  Counter scanned_keys;  ///< Looked at, whether they were shown or not.
  Counter feed_events;   ///< Sent to those who watch.

  // Overload.
  By<Refusal, Counter> refusals;
  Counter stale_epochs;  ///< Requests carried out again, for the cluster had changed under them.
  Histogram loop_lag;    ///< How late the loop was for what it does every second.
  Histogram loop_queue_wait;  ///< Of the steps that waited in the LoopQueue.
};

}  // namespace ouro::kv
