// The replicas of one flat document under rules R23 and R24.
#pragma once

#include "region_search.hpp"

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::replication_model::documents {

using regions::Bits;
using Dots = std::bitset<512>;

constexpr int field_count = 2;
constexpr Bits all_fields = (1U << field_count) - 1;

enum class Flaw : std::uint8_t {
  none,
  attempts_unlinked,   ///< A removal covers only the attempt that it has seen.
  copies_unlinked,     ///< A renewal's copy counts as a new write.
  never_yields,        ///< Crossed retries are both removed.
  reaches_successors,  ///< A late attempt removes what came after an earlier one.
  held_entries_only,   ///< A removal names the entries that it found instead of the clock.
  lost_with_expiry,    ///< An expired root leaves no hidden entry.
  one_way_barrier,     ///< A removal is dropped before every replica has it.
  extends_in_place,    ///< A renewal changes the expiry of entries under their dots.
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
  Dots seen{};
};

struct Entry {
  static constexpr int root = -1;

  std::size_t dot = 0;
  int field = root;
  int source = -1;  ///< The attempt that set it.
  int expires = 0;
  bool copy = false;
  // Of a root or a hidden entry. Sets and indexes are of attempts.
  bool hidden = false;
  Bits receipts = 0;
  Bits removals = 0;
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
  enum class Fate : std::uint8_t { stays, yields, replaced };

  [[nodiscard]] Fate fate(const Replica& at, int source, int field) const;
  [[nodiscard]] Dots replaced(const Replica& at) const;
  [[nodiscard]] const Entry* latest_root(const Replica& at) const;
  void correct(Replica& at);
  void add(Replica& at, Entry entry);

  Flaw flaw_;
  std::size_t dots_ = 0;
};

}  // namespace ouro::replication_model::documents
