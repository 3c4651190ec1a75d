// The replicas of one flat document under rules R23 and R24.
#pragma once

#include "region_search.hpp"

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace ouro::replication_model::documents {

using regions::Bits;
using Dots = std::bitset<512>;

constexpr int request_count = 6;
constexpr int field_count = 2;
constexpr Bits all_fields = (1U << field_count) - 1;

enum class Flaw : std::uint8_t {
  none,
  attempts_unlinked,   ///< A removal covers only the attempt that it has seen.
  copies_unlinked,     ///< A renewal's copy counts as a new write.
  ignores_cycles,      ///< Requests that replaced each other are all dead.
  direct_cycles_only,  ///< Only a cycle of two requests is recognized.
  heirs_not_copied,    ///< An heir keeps its dot.
  heirs_not_recorded,  ///< No removal is recorded for an heir.
  drops_losers,        ///< A patch drops the values that lost a conflict.
  held_entries_only,   ///< A removal names the entries that it found instead of the clock.
  lost_with_expiry,    ///< An expired root leaves no hidden entry.
  one_way_barrier,     ///< A removal is dropped before every replica has it.
  extends_in_place,    ///< A renewal changes the expiry of entries under their dots.
  copies_not_limited,  ///< A replica's copy ignores a concurrent renewal that shortens.
  patches_not_renewed  ///< A concurrent patch keeps the old expiry.
};

struct Request {
  Bits sets = 0;
  Bits erases = 0;
  bool whole = false;  ///< A PUT or, if it sets nothing, a delete.
  bool renews = false;
  int ttl = 0;

  [[nodiscard]] bool deletes() const { return whole && sets == 0; }
  [[nodiscard]] Bits names() const { return whole ? all_fields : sets | erases; }
};

/// An applied attempt. Its index in DocumentRules::attempts is its timestamp.
struct Attempt {
  int request = 0;
  std::size_t dot = 0;
};

/// The record that `attempt` replaced the writes in `seen`, at one field or at Entry::root.
struct Removal {
  static constexpr int no_field = -2;

  int attempt = 0;
  int field = 0;
  Bits seen = 0;           ///< Attempts.
  bool inherited = false;  ///< Recorded for an heir.
  // Of a renewal that shortens an expiry, which has `no_field`.
  int limit = 0;
  Dots clock{};
};
using Removals = std::bitset<256>;

/// For each request, a set of requests.
using Relation = std::array<Bits, request_count>;
Relation transitive_closure(Relation relation);

struct Entry {
  static constexpr int root = -1;

  std::size_t dot = 0;
  int field = root;
  int source = -1;  ///< The attempt that set it.
  int expires = 0;
  bool copy = false;
  std::optional<std::size_t> expiry_from{};  ///< Of a replica's copy: the dot that lent its expiry.
  // Of a root or a hidden entry. Bits and indexes are of attempts.
  bool hidden = false;
  Bits receipts = 0;
  Removals removals{};
  int base = -1;
  int origin = -1;
};

struct Replica {
  std::vector<Entry> live{};
  Dots seen{};
};

class DocumentRules {
 public:
  explicit DocumentRules(Flaw flaw) : flaw_(flaw) {}

  /// Returns false if the replica has a record of the request.
  bool write(Replica& at, int request);
  /// Merges, and then writes the correction if one is needed.
  void merge(Replica& at, const Replica& from);
  void drop_expired(Replica& at) const;
  /// The entry that a reader gets, or null.
  [[nodiscard]] const Entry* shown(const Replica& at, int field) const;

  std::vector<Request> requests;
  std::vector<Attempt> attempts;
  int now = 0;

 private:
  /// What the removals that a replica has say about one field.
  struct Order {
    Relation successors{};
    Bits seen = 0;  ///< The attempts that a removal had itself seen.
    bool inherited = false;
  };

  [[nodiscard]] Order order_of(const Replica& at, int field) const;
  [[nodiscard]] bool is_dead(const Order& order, int source) const;
  [[nodiscard]] Dots replaced(const Replica& at) const;
  /// The sources of the entries in `gone` whose heir `entry` is.
  [[nodiscard]] Bits inherited_by(const Replica& at, const Entry& entry, const Dots& gone) const;
  Removals record(Removal removal);
  Removals record_heir(const Entry& heir, Bits inherited);
  void keep_field(const Replica& before, Replica& at, int field, int renewed_until);
  [[nodiscard]] const Entry* latest_root(const Replica& at) const;
  [[nodiscard]] int limited_expiry(const Replica& at, const Entry& entry) const;
  void limit_copies(Replica& at);
  void correct(Replica& at);
  void add(Replica& at, Entry entry);

  Flaw flaw_;
  std::vector<Removal> removals_;
  std::size_t dots_ = 0;
};

}  // namespace ouro::replication_model::documents
