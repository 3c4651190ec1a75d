#include "kv/model/types/document_fields.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "json/json_string.hpp"
#include "kv/model/types/document.hpp"
#include "kv/model/types/document_history.hpp"
#include "kv/model/types/member_key.hpp"

#include <algorithm>
#include <iterator>
#include <string>
#include <tuple>
#include <utility>

namespace ouro::kv {
namespace {

/// Concurrent renewals leave copies of a leaf that differ in their dots and expiries. Makes the
/// copy that lasts longest stand for `fields[at]`. All replicas break a tie alike, by the dot.
void prefer_lasting_copy(DocumentFields& fields, std::size_t at) {
  DocumentField& leaf = fields[at];
  for (const DocumentField& other :
       std::ranges::equal_range(fields, leaf.path, {}, &DocumentField::path))
    if (other.entry->stamp == leaf.entry->stamp && other.text == leaf.text &&
        std::pair(lifetime_rank(other.expires), other.entry->dot) >
            std::pair(lifetime_rank(leaf.expires), leaf.entry->dot))
      leaf = other;
}

/// `field` if it is among `winners`, or else one that overrides it, or null.
const DocumentField* winner_over(const DocumentField& field, const DocumentFields& winners) {
  auto at = std::ranges::lower_bound(winners, field.path, {}, &DocumentField::path);
  if (at != winners.begin()) {
    const DocumentField& above = *std::prev(at);
    if (above.is_leaf() && field.path.starts_with(above.path)) return &above;
  }
  for (; at != winners.end() && at->path.starts_with(field.path); ++at)
    if (at->entry == field.entry || field.is_leaf() || (at->is_leaf() && at->path == field.path))
      return &*at;
  return nullptr;
}

}  // namespace

DocumentField field_of(std::string_view bytes, const Sibling* entry) {
  Reader reader(bytes);
  const std::string_view path = reader.sized();
  check(reader.ok());
  return {path, path.empty() ? std::string_view() : reader.rest(), entry};
}

[[gnu::flatten]] void sort_by_path(DocumentFields& fields) {
  std::ranges::sort(fields, [](const DocumentField& a, const DocumentField& b) {
    const int order = a.path.compare(b.path);
    return order != 0 ? order < 0 : a.is_leaf() && !b.is_leaf();
  });
}

[[gnu::flatten]] std::string text_of_fields(const DocumentFields& fields) {
  if (fields.empty()) return {};
  std::size_t size = 0;
  for (const DocumentField& field : fields) size += field.path.size() + field.text.size() + 4;
  std::string out = "{";
  out.reserve(size);
  std::vector<std::string_view> open = {{}};  // the paths of the objects that are not closed yet
  for (const DocumentField& field : fields) {
    for (; !field.path.starts_with(open.back()); open.pop_back()) out += '}';
    for (std::size_t at = open.back().size(); at < field.path.size();) {
      const std::size_t end = field.path.find(name_terminator, at);
      if (out.back() != '{') out += ',';
      const std::string_view name = field.path.substr(at, end - at);
      if (!name.contains(name_escape))
        append_json_string(out, name);
      else
        append_json_string(out, unescaped(name).value_or(""));
      out += ':';
      at = end + 1;
      if (at == field.path.size() && field.is_leaf()) {
        out += field.text;
      } else {
        out += '{';
        open.push_back(field.path.substr(0, at));
      }
    }
  }
  out.append(open.size(), '}');
  return out;
}

bool written_later(const Sibling& a, const Sibling& b) {
  return std::tuple(a.stamp, source_of(a).dot, a.dot) >
         std::tuple(b.stamp, source_of(b).dot, b.dot);
}

[[gnu::flatten]] DocumentFields visible_fields(const std::vector<Sibling>& live,
                                               const DotSet& replaced, std::uint64_t now) {
  DocumentFields fields;
  fields.reserve(live.size());
  ExpiryLimits limits(live);
  for (const Sibling& entry : live) {
    if (entry.kind != EntryKind::field || !is_visible(entry, now) ||
        (!replaced.empty() && replaced.contains(entry.dot)))
      continue;
    const WallTime expires = limits.expiry_of(entry);
    if (expires == entry.expires || expires > now)
      fields.emplace_back(field_of(entry.value, &entry)).expires = expires;
  }
  return fields;
}

DocumentFields effective_fields(const std::vector<Sibling>& live, const DotSet& replaced,
                                std::uint64_t now) {
  DocumentFields fields = visible_fields(live, replaced, now);
  sort_by_path(fields);
  std::vector<bool> overridden(fields.size());
  std::vector<std::size_t> leaves_above;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    while (!leaves_above.empty() && !fields[i].path.starts_with(fields[leaves_above.back()].path))
      leaves_above.pop_back();
    for (const std::size_t leaf : leaves_above)
      overridden[written_later(*fields[leaf].entry, *fields[i].entry) ? i : leaf] = true;
    if (fields[i].is_leaf()) leaves_above.push_back(i);
  }
  if (std::ranges::find(overridden, true) == overridden.end()) return fields;
  for (std::size_t i = 0; i < fields.size(); ++i)
    if (!overridden[i] && fields[i].is_leaf()) prefer_lasting_copy(fields, i);
  std::size_t kept = 0;
  for (std::size_t i = 0; i < fields.size(); ++i)
    if (!overridden[i]) fields[kept++] = fields[i];
  fields.resize(kept);
  return fields;
}

Sibling field_entry(SharedBytes bytes, Stamp stamp, std::uint64_t stamp_lead, WallTime expires) {
  Sibling entry;
  entry.kind = EntryKind::field;
  entry.value = std::move(bytes);
  entry.stamp = stamp;
  entry.stamp_lead = stamp_lead;
  entry.expires = expires;
  return entry;
}

Sibling copy_of_field(const Sibling& entry, WallTime expires, const Sibling* lender) {
  Sibling copy = field_entry(entry.value, entry.stamp, entry.stamp_lead, expires);
  copy.source = source_of(entry);
  HistoryUpdate history;
  if (lender != nullptr) history.expiry_from = expiry_lender(*lender);
  if (is_root_marker(entry)) {
    copy.meta = entry.meta;
    history.base = base_of(entry);
    history.renewed = history_of(entry).renewed;
  }
  if (lender != nullptr || is_root_marker(entry))
    copy.history = next_history({}, {}, std::move(history));
  return copy;
}

std::vector<KeptField> kept_fields(DocumentFields visible, const DocumentFields& winners,
                                   const ReplacedFields& dead) {
  // Copies with different lenders are no duplicates: a renewal may yet limit one of them.
  const auto write_of = [](const DocumentField& field) {
    return std::tuple(field.path, source_of(*field.entry).dot,
                      history_of(*field.entry).expiry_from);
  };
  std::ranges::sort(visible, {}, [&write_of](const DocumentField& field) {
    return std::tuple(write_of(field), lifetime_rank(field.expires), field.entry->dot);
  });
  DotSet heirs;
  for (const Heir& heir : dead.heirs) heirs.add(heir.entry->dot);
  std::vector<KeptField> kept;
  std::size_t losers = 0;
  for (std::size_t i = 0; i < visible.size(); ++i) {
    const std::size_t first = i;
    while (i + 1 < visible.size() && write_of(visible[i + 1]) == write_of(visible[first])) ++i;
    const Sibling* const entry = visible[i].entry;
    const DocumentField* const winner = winner_over(visible[i], winners);
    if (winner == nullptr || (winner->entry != entry && ++losers > document_entries_max)) continue;
    const WallTime expires =
        std::ranges::min(visible[i].expires, winner->expires, {}, lifetime_rank);
    // A duplicate that is dropped may be the copy of an heir.
    const bool is_heir =
        heirs.contains(entry->dot) || (i > first && dead.contested.contains(entry->dot));
    kept.push_back({entry, expires, is_heir || expires != entry->expires});
  }
  return kept;
}

}  // namespace ouro::kv
