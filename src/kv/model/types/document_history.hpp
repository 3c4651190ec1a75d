// The record of what a document's recent writes removed (rule R23 in docs/internals/rules.md).
//
// A merge removes the entries whose dots a write has seen. That misses a renewal's copies and the
// entries of a second attempt, which have other dots. So each write also stores the paths that it
// replaced together with the dots that it had seen, until the next sync barrier.
#pragma once

#include "base/coding.hpp"
#include "kv/model/object.hpp"
#include "kv/model/types/stable_writes.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ouro::kv {

void put_write_id(Writer& out, const WriteId& id);
/// Fails the reader for bytes that put_write_id() does not write.
WriteId read_write_id(Reader& reader);
constexpr std::size_t write_id_size_max = 6 * varint_size_max;

/// The write that set the field of `entry`.
inline WriteId source_of(const Sibling& entry) {
  return entry.source ? entry.source : WriteId{entry.dot};
}

/// Of a value or a delete, by its own idempotency key.
RequestId request_of(const Sibling& entry);

/// What a write did at a path. Each change includes those after it.
enum class PathChange : std::uint8_t {
  replaced,     ///< Replaced or removed all at and below it.
  made_object,  ///< Replaced only the entries at this path.
  inherited,    ///< Its entry at this path became an Heir.
};

/// A hash of the path, with the change in its two lowest bits.
std::uint64_t change_hash(std::string_view path, PathChange change);

/// The change of a renewal that made some entry expire sooner. It has the new expiry in place of a
/// hash.
std::uint64_t shortening_to(std::uint64_t expires);

/// One write in a history. Its views point into the encoded history.
struct Removal {
  WriteId write{};
  std::uint32_t time = 0;      ///< Seconds since 1970.
  std::string_view seen{};     ///< Encoded intervals of dots.
  std::string_view changes{};  ///< The change_hash() of each path, 8 bytes each.

  bool had_seen(const Dot& dot) const;
};

/// The decoded form of Sibling::history.
struct DocumentHistory {
  WriteId base{};        ///< Of a root: the PUT or the creating patch from which it descends.
  bool renewed = false;  ///< Of a root: a renewal set its expiry.
  Dot expiry_from{};     ///< Of a replica's copy or a patch's root: the entry whose expiry it has.
  std::vector<Removal> removals{};
};

/// Nothing for malformed bytes. Empty bytes are an empty history.
std::optional<DocumentHistory> decode_history(std::string_view bytes);
/// Of an entry that decode_record() has accepted.
DocumentHistory history_of(const Sibling& entry);
bool has_history(const std::vector<Sibling>& live);
/// Whether the removals of earlier writes exceed `kept_bytes` by enough to be worth a sync, and
/// no retry can need the oldest.
bool has_long_history(const Sibling& root, std::size_t kept_bytes);

/// DocumentHistory::expiry_from for an entry that takes the expiry of `entry`.
Dot expiry_lender(const Sibling& entry);

/// Rule R24: a renewal that shortened the life of an entry also shortens that of the copies which
/// replicas made concurrently. Borrows the entries.
class ExpiryLimits {
 public:
  explicit ExpiryLimits(const std::vector<Sibling>& live) : live_(live) {}

  std::uint64_t expiry_of(const Sibling& entry) {
    return entry.history.empty() ? entry.expires : limited_expiry(entry);
  }

 private:
  struct Limit {
    Removal renewal;
    std::uint64_t expires = 0;
  };

  std::uint64_t limited_expiry(const Sibling& entry);

  const std::vector<Sibling>& live_;
  std::optional<std::vector<Limit>> limits_;  // collected for the first such copy
};

/// An entry that takes the place of dead ones at its path. The write that drops them copies the
/// heir under a new dot and records a removal for it, so concurrent writes cannot drop all of a
/// field.
struct Heir {
  const Sibling* entry = nullptr;
  std::string_view path{};
  DotSet sources{};  ///< Of the dead entries.
};

/// What a write adds to the history.
struct HistoryUpdate {
  WriteId write{};
  DotSet seen{};  ///< The dots whose effect on the key the coordinator has.
  std::vector<std::uint64_t> changes{};
  std::uint64_t now = 0;     ///< Microseconds since 1970.
  std::uint64_t synced = 0;  ///< As Retention::synced. Earlier removals are dropped.
  WriteId base{};
  bool renewed = false;
  Dot expiry_from{};
  std::vector<Heir> heirs{};
  const StableWrites* stable = nullptr;  ///< Their removals may be dropped. Null: none are known.
};

/// The history of an entry that replaces the entries of `live` with a dot in `replaced`. Beyond
/// history_size_max, the oldest removals are dropped.
SharedBytes next_history(const std::vector<Sibling>& live, const DotSet& replaced,
                         HistoryUpdate update);
/// The history of `hidden`, the entry that a delete leaves in place of `live`.
SharedBytes history_of_delete(const std::vector<Sibling>& live, const Sibling& hidden, DotSet seen,
                              std::uint64_t now);

}  // namespace ouro::kv
