// The text record: a document without conflicts, stored as its JSON text and a table of the dots of
// its fields (docs/formats/stored-rows.md). It holds exactly what the ordinary record of the same
// object holds, and decode_record() reads both.
//
// Most requests need no single field, so such a document can stay folded in memory: its root stands
// for all its entries, has the kind `document`, and has the record as its value. A folded document
// can be digested, rendered, stored and sent. Everything else must unfold() it first.
#pragma once

#include "base/result.hpp"
#include "base/shared_bytes.hpp"
#include "kv/model/merge.hpp"
#include "kv/model/object.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// Whether the caller of a decoder accepts a folded document.
enum class Folding : bool { off, on };

/// As decode_record() and decode_any_record(). The fields and the history of a folded document are
/// not validated.
Result<Object> decode_whole_record(const SharedBytes& record, Folding folding);
Result<Object> decode_any_record(const SharedBytes& record, Folding folding);

inline bool is_folded(const std::vector<Sibling>& live) {
  return live.size() == 1 && live.front().kind == EntryKind::document;
}
/// Replaces a folded document by its entries. Errors: those of decode_record().
Status unfold(std::vector<Sibling>& live);
/// The error that unfold() would return, at a fraction of its cost.
Status validate_folded(const std::vector<Sibling>& live);

/// As encode_record_head() without a rest. It is the whole text record if the entries have one;
/// record_pieces() then adds nothing.
SharedBytes encode_frame_head(const std::vector<Sibling>& live);
/// The record to store for `object`. `head` is empty, or was made or received for the same object.
std::vector<SharedBytes> stored_record(const Object& object, const SharedBytes& head);

/// merge() for two validated folded documents, if its result is the frame's document without a
/// rest, and no field is newer than its root. Otherwise changes nothing and returns nothing.
std::optional<Change> merge_folded(Object& local, DotSet& seen, const Frame& frame);

/// What readers need of a folded document besides its root.
struct FoldedDocument {
  std::uint64_t digest = 0;  ///< digest() of its entries.
  std::uint64_t date = 0;    ///< The latest date_of() among them.
  SharedBytes text;
};
FoldedDocument folded_document(const Sibling& root);

// Between the two halves of the codec, record.cpp and text_record.cpp.

constexpr char text_record_version = 7;
inline bool is_text_record(std::string_view record) {
  return record.starts_with(text_record_version);
}

struct TextRecordParts {
  std::uint64_t digest = 0;
  std::uint64_t date_lead = 0;  ///< Of the latest entry over the root.
  std::string_view table;
  std::string_view root;  ///< An ordinary record.
  std::string_view text;
};
/// Error corruption, also if the head does not match its checksum.
Result<TextRecordParts> split_text_record(std::string_view record);
Result<Object> decode_text_record(const SharedBytes& record);

enum class Histories : bool { unchecked, checked };
/// decode_record() for the versions before the text record.
Result<Object> decode_entries(const SharedBytes& record, Histories histories);
std::uint32_t head_checksum(std::string_view head);

}  // namespace ouro::kv
