// The state of one key on one replica, and rule R19 (docs/internals/rules.md).
#pragma once

#include <bitset>
#include <cstdint>
#include <optional>
#include <vector>

namespace ouro::replication_model::sessions {

/// One weakened rule.
enum class Flaw : std::uint8_t {
  none,
  no_horizon,
  own_horizon_only,  ///< Only the horizon of the coordinator's latest entry counts.
  horizon_not_inherited,
  delete_drops_horizon,
  late_entry_drops_horizon,
  cancelling_drops_records,
  session_not_compared,  ///< A session's record replaces the earlier one, but rejects nothing.
  horizon_is_last_evicted,
  no_age_limit,
  no_lead_limit,
  lead_judged_at_commit,
  no_lookup,
  no_pins,
  late_records_lapse_by_clock,
  session_reused,  ///< After an indeterminate attempt.
  stamp_at_commit,
};

enum class Type : std::uint8_t { value, document, counter };

// In steps of the walk.
constexpr int remains_time = 90;
constexpr int birth_age_max = 60;
constexpr int birth_lead_max = 6;
/// A stamp can be raised often without reaching the next step's.
constexpr int stamps_per_step = 1000;
/// Records that an entry keeps besides the pinned ones.
constexpr std::size_t records_max = 2;

constexpr std::size_t dots_max = 256;
using Dots = std::bitset<dots_max>;

struct Record {
  int session = 0;
  int birth = 0;
  bool retry = false;
  int dot = 0;  ///< Of the attempt.
  int stamp = 0;

  bool same_request(const Record& other) const {
    return session == other.session && birth == other.birth;
  }
};

/// A value, a document's field or root marker, a counter's share, or a hidden entry.
struct Entry {
  int dot = 0;
  int stamp = 0;
  bool hidden = false;
  int part = 0;                 ///< A document's field, from 1; or the node of a share, from 1.
  int write = 0;                ///< The first dot of the write that made it.
  std::optional<Record> own{};  ///< Of a value's write. It is not subject to eviction.
  std::vector<Record> records{};
  int horizon = 0;
  Dots adds{};      ///< Of a share.
  Dots floor{};     ///< The adds that a delete has removed.
  Dots repeated{};  ///< The adds of which a writer has seen another attempt.
};

struct Frame {
  std::vector<Entry> live;
  Dots context;  ///< Dead unless live.
  Dots names;    ///< Their effect is carried in full.
};

struct Replica {
  std::vector<Entry> live;
  Dots seen;
  Dots rest;

  Frame frame(const Dots& names) const { return {live, seen | rest, names}; }
};

struct Write {
  bool removes = false;
  int field = 0;
  std::optional<Record> record{};  ///< Without dot and stamp. Absent for an unkeyed write.
  Dots context{};                  ///< Replaced besides what is live, or instead if `exact`.
  bool exact = false;
  int begun = 0;  ///< The time before the lookup.
};

/// The rules of one walk, with what all replicas share: the time and the supply of dots.
class Rules {
 public:
  Rules(Type type, Flaw flaw) : type_(type), flaw_(flaw) {}

  static bool has_record(const Replica& replica, const Record& request);
  /// For a request without a record: nothing, or a birth that would be accepted.
  std::optional<int> reject(const Replica& replica, int node, const Record& request,
                            int begun) const;
  /// Returns the write's dots, the first of which is `next_dot` before the call.
  Dots apply(Replica& replica, int node, const Write& write);
  void merge(Replica& replica, const Frame& frame);
  /// The adds of which the replica knows that their request was applied more than once.
  static Dots repeated(const Replica& replica);

  int now = 100;
  int synced = 0;  ///< When all replicas last had everything.
  int next_dot = 0;
  // What happened, for the invariants.
  Dots replaced;  ///< By a client's write.
  Dots evicted;   ///< Attempts whose record was evicted somewhere although it was no retry's.

 private:
  bool is_pinned(const Record& record) const;
  void inherit(Entry& heir, const Entry& from) const;
  void evict(Entry& entry);
  bool is_replaced_by(const Entry& entry, int node, const Write& write) const;
  void keep_late_records(Replica& replica, const std::vector<Entry>& gone);

  Type type_;
  Flaw flaw_;
};

}  // namespace ouro::replication_model::sessions
