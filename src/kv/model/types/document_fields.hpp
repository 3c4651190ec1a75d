// The decoded entries of a document: which of them win, and which a patch carries over.
#pragma once

#include "kv/model/object.hpp"
#include "kv/model/types/replaced_fields.hpp"
#include "kv/request.hpp"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// A decoded entry. Its path is its names, each escaped and terminated like the name of a set, so
/// an ancestor's path is a prefix, and the order of paths is that of the document's text.
struct DocumentField {
  std::string_view path;
  std::string_view text;  ///< Empty for a marker.
  const Sibling* entry = nullptr;
  WallTime expires = 0;  ///< Of a visible field, within the ExpiryLimits.

  bool is_leaf() const { return !text.empty(); }
};
using DocumentFields = std::vector<DocumentField>;

DocumentField field_of(std::string_view bytes, const Sibling* entry = nullptr);
void sort_by_path(DocumentFields& fields);
/// `fields` are sorted, and none is at or below another's leaf. Parents need no marker.
std::string text_of_fields(const DocumentFields& fields);

/// Orders expiries by how long they last. 0 is never, and wraps around to the greatest number.
inline WallTime lifetime_rank(WallTime expires) { return expires - 1; }

/// As later(), but a copy ranks like its original.
bool written_later(const Sibling& a, const Sibling& b);

/// The entries that have neither expired nor a dot in `replaced`.
DocumentFields visible_fields(const std::vector<Sibling>& live, const DotSet& replaced,
                              std::uint64_t now);
/// The visible entries that no other overrides, by path. A leaf conflicts with all entries at and
/// below its path, and of each such pair the earlier one is overridden.
DocumentFields effective_fields(const std::vector<Sibling>& live, const DotSet& replaced,
                                std::uint64_t now);

Sibling field_entry(SharedBytes bytes, Stamp stamp, std::uint64_t stamp_lead, WallTime expires);
/// Lacks a dot. It keeps the timestamp and the source, so a concurrent write of the field replaces
/// it. A root's copy has neither idempotency records nor removals. `lender` is the entry
/// from which it has its expiry, or null for the copy of a client's renewal.
Sibling copy_of_field(const Sibling& entry, WallTime expires, const Sibling* lender = nullptr);

struct KeptField {
  const Sibling* entry = nullptr;
  WallTime expires = 0;
  bool needs_copy = false;  ///< It is an heir, or its expiry changes.
};

/// One entry of `visible` for each path and source. `winners` are the effective ones, sorted. The
/// loser of a conflict is kept too, but no longer than its winner: a retry that the loser has
/// replaced can replace the winner, and the field would have no value left.
std::vector<KeptField> kept_fields(DocumentFields visible, const DocumentFields& winners,
                                   const ReplacedFields& dead);

}  // namespace ouro::kv
