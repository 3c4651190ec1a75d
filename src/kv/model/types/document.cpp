#include "kv/model/types/document.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "json/json_value.hpp"
#include "kv/model/shown.hpp"
#include "kv/model/types/document_fields.hpp"
#include "kv/model/types/document_history.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/model/types/replaced_fields.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

namespace ouro::kv {
namespace {

/// The bytes of the root's marker: an empty path, and then DocumentExpiry::origin unless it is
/// zero.
SharedBytes root_marker(Stamp origin) {
  std::string bytes;
  put_sized(bytes, "");
  if (origin != Stamp()) put_fixed(bytes, origin.packed);
  return SharedBytes(std::move(bytes));
}

/// Zero unless `entry` is a marker of the root that has one.
Stamp origin_of(const Sibling& entry) {
  Reader reader(entry.value.view());
  if (!reader.sized().empty() || reader.finished()) return {};
  return {reader.fixed<std::uint64_t>()};
}

/// The entry that has the document's expiry, or null.
const Sibling* expiry_entry(const DocumentFields& fields) {
  const auto latest = std::ranges::max_element(fields, {}, [](const DocumentField& field) {
    return std::pair(origin_of(*field.entry), lifetime_rank(field.entry->expires));
  });
  return latest != fields.end() ? latest->entry : nullptr;
}

Failure document_failure(FailureCode code, std::string detail) {
  Failure failure;
  failure.code = code;
  failure.detail = std::move(detail);
  return failure;
}

std::string over_limit(std::string_view what, std::size_t limit, std::string_view unit) {
  return std::string(what) + " more than " + std::to_string(limit) + " " + std::string(unit) +
         ", which is the limit: split the document over several keys";
}

constexpr std::string_view entries_unit = "fields and objects, itself included";
constexpr std::string_view paths_unit = "bytes of names, counting a name for each field below it";

/// Turns a JSON object into steps, in the order of their paths.
class PatchBuilder {
 public:
  explicit PatchBuilder(DocumentPatch& patch) : patch_(patch) {}

  /// Returns the limit that `value` exceeds, if any.
  // NOLINTNEXTLINE(misc-no-recursion): the depth is limited to document_depth_max.
  std::optional<std::string> add(const JsonValue& value, std::size_t depth) {
    const DocumentLimits& limits = patch_.limits;
    const bool removes = value.is_null() && !patch_.replaces_all;
    path_bytes_ += path_.size();
    stored_ += removes ? 0 : 1;
    if (depth > document_depth_max)
      return over_limit("the document has", document_depth_max, "levels");
    // A patch may remove all that a record holds, and add as much as a client may.
    if (stored_ > limits.entries || patch_.steps.size() - stored_ + 1 > sibling_count_max)
      return over_limit("the request has", limits.entries, entries_unit);
    if (path_bytes_ > limits.path_bytes)
      return over_limit("the request has", limits.path_bytes, paths_unit);
    std::string entry;
    put_sized(entry, path_);
    entry += value.text;
    if (entry.size() > value_size_max) return over_limit("a field has", value_size_max, "bytes");
    patch_.steps.push_back({SharedBytes(std::move(entry)), removes});
    const std::size_t parent_size = path_.size();
    for (const JsonMember& member : value.members) {
      append_escaped(path_, member.name);
      path_ += name_terminator;
      if (std::optional<std::string> exceeded = add(member.value, depth + 1)) return exceeded;
      path_.resize(parent_size);
    }
    return std::nullopt;
  }

 private:
  DocumentPatch& patch_;
  std::string path_;
  std::size_t path_bytes_ = 0;
  std::size_t stored_ = 0;
};

/// `steps` are those of a patch, with the text "null" for a removal.
bool is_replaced_by(const DocumentFields& steps, std::string_view path) {
  // No step is below a leaf, so a leaf above `path` is the last step that is not after it.
  const auto after = std::ranges::upper_bound(steps, path, {}, &DocumentField::path);
  check(after != steps.begin());
  const DocumentField& step = *std::prev(after);
  return step.is_leaf() ? path.starts_with(step.path) : path == step.path;
}

std::size_t path_bytes_of(const DocumentFields& fields) {
  std::size_t bytes = 0;
  for (const DocumentField& field : fields) bytes += field.path.size();
  return bytes;
}

/// A document that merges have taken beyond a limit accepts writes that do not enlarge it.
Status check_growth(const DocumentFields& before, DocumentFields after,
                    const DocumentLimits& limits) {
  const auto exceeded = [](std::size_t limit, std::string_view unit) {
    return Error{ErrorCode::invalid_argument, over_limit("the document would have", limit, unit)};
  };
  if (after.size() > std::max(limits.entries, before.size()))
    return exceeded(limits.entries, entries_unit);
  if (path_bytes_of(after) > std::max(limits.path_bytes, path_bytes_of(before)))
    return exceeded(limits.path_bytes, paths_unit);
  // A byte of a path becomes at most six in the text, so most documents need not be rendered.
  std::size_t size_max = 2;
  for (const DocumentField& field : after) size_max += 6 * field.path.size() + field.text.size();
  if (size_max <= limits.bytes) return {};
  sort_by_path(after);
  const std::size_t size = text_of_fields(after).size();
  if (size > limits.bytes && size > text_of_fields(before).size())
    return exceeded(limits.bytes, "bytes");
  return {};
}

/// Appends a copy of each field of a document without a history. Of several markers at one path
/// only the latest is copied; they would otherwise multiply with concurrent renewals.
void append_renewed(const DocumentFields& fields, WallTime expires, std::vector<Sibling>& entries) {
  for (std::size_t at = 0; at < fields.size();) {
    const DocumentField& first = fields[at];
    const Sibling* latest = first.entry;
    for (++at; at < fields.size() && fields[at].path == first.path; ++at)
      if (later(*fields[at].entry, *latest)) latest = fields[at].entry;
    entries.push_back(copy_of_field(*latest, expires));
  }
}

std::string_view path_of(const DocumentPatch::Step& step) { return field_of(step.entry).path; }

/// Whether the parts of a document fit together: nothing else is at or below a leaf's path.
bool leaves_are_disjoint(const std::vector<DocumentPatch::Step>& steps) {
  const auto overlap = [](const DocumentPatch::Step& a, const DocumentPatch::Step& b) {
    const DocumentField first = field_of(a.entry), second = field_of(b.entry);
    return (first.is_leaf() && second.path.starts_with(first.path)) ||
           (second.is_leaf() && second.path == first.path);
  };
  return std::ranges::adjacent_find(steps, overlap) == steps.end();
}

}  // namespace

Outcome<DocumentPatch> parse_document_patch(std::string_view json, bool replaces_all,
                                            const DocumentLimits& limits) {
  if (json.size() > limits.bytes)
    return document_failure(FailureCode::too_large,
                            over_limit("the request has", limits.bytes, "bytes"));
  const Result<JsonValue> root = parse_json_value(json);
  if (!root) return document_failure(FailureCode::bad_body, root.error().message);
  if (!root->is_object())
    return document_failure(FailureCode::bad_body,
                            R"(a document or a patch must be a JSON object, such as {"name":1})");
  DocumentPatch patch{{}, replaces_all, limits};
  if (std::optional<std::string> exceeded = PatchBuilder(patch).add(*root, 0))
    return document_failure(FailureCode::too_large, *std::move(exceeded));
  return patch;
}

Outcome<DocumentPatch> parse_document_parts(std::span<const DocumentPart> parts,
                                            const DocumentLimits& limits) {
  check(!parts.empty());
  Outcome<DocumentPatch> whole = parse_document_patch(parts.front().text, true, limits);
  if (!whole) return whole;
  for (const DocumentPart& part : parts.subspan(1)) {
    const Outcome<DocumentPatch> patch = parse_document_patch(part.text, true, limits);
    if (!patch) return patch.error();
    // Parents need no marker, so an object gets one only if it is empty in this part.
    const std::vector<DocumentPatch::Step>& steps = patch->steps;
    for (std::size_t i = 1; i < steps.size(); ++i)
      if (i + 1 == steps.size() || !path_of(steps[i + 1]).starts_with(path_of(steps[i])))
        whole->steps.push_back({steps[i].entry, false, part.expires});
    if (whole->steps.size() > limits.entries)
      return document_failure(FailureCode::too_large,
                              over_limit("the request has", limits.entries, entries_unit));
  }
  std::ranges::stable_sort(whole->steps, {}, path_of);
  if (!leaves_are_disjoint(whole->steps))
    return document_failure(FailureCode::bad_body, "two parts of a document have the same field");
  return whole;
}

Result<Replacement> apply_patch(const std::vector<Sibling>& live, const DocumentPatch& patch,
                                const PatchTimes& times, std::uint64_t now, std::uint64_t steady) {
  Replacement replacement;
  DocumentFields steps;
  DocumentFields after;
  for (const DocumentPatch::Step& step : patch.steps) {
    steps.push_back(field_of(step.entry));
    if (step.removes) continue;
    after.push_back(steps.back());
    replacement.entries.push_back(field_entry(step.entry, times.stamp, times.stamp_lead,
                                              step.expires.value_or(times.expiry.expires)));
    replacement.entries.back().source = times.source;
  }
  check(!after.empty() && after.front().path.empty());
  replacement.entries.front().value = root_marker(times.expiry.origin);
  const ReplacedFields dead = replaced_fields(live);
  const DotSet& gone = dead.entries;
  const DocumentFields before = effective_fields(live, gone, now);
  const auto unnamed = [&](DocumentFields fields) {
    std::erase_if(fields, [&](const DocumentField& field) {
      return patch.replaces_all || is_replaced_by(steps, field.path);
    });
    return fields;
  };
  const DocumentFields winners = unnamed(before);
  after.insert(after.end(), winners.begin(), winners.end());
  std::vector<bool> stays(live.size());
  const auto keep = [&](const Sibling* entry) {
    stays[static_cast<std::size_t>(entry - live.data())] = true;
  };
  if ((patch.renews || before.size() < live.size()) && has_history(live)) {
    for (const KeptField& field :
         kept_fields(unnamed(visible_fields(live, gone, now)), winners, dead)) {
      const WallTime expires = patch.renews ? times.expiry.expires : field.expires;
      if (patch.renews || field.needs_copy)
        replacement.entries.push_back(
            copy_of_field(*field.entry, expires, patch.renews ? nullptr : field.entry));
      else
        keep(field.entry);
    }
  } else if (patch.renews) {
    append_renewed(winners, times.expiry.expires, replacement.entries);
  } else {
    for (const DocumentField& field : winners) keep(field.entry);
  }
  if (const Status room = check_growth(before, std::move(after), patch.limits); !room)
    return room.error();
  for (std::size_t i = 0; i < live.size(); ++i) {
    const Sibling& entry = live[i];
    const bool spared = entry.kind == EntryKind::field && may_reappear(entry, now, steady) &&
                        !gone.contains(entry.dot) && !patch.replaces_all &&
                        !is_replaced_by(steps, field_of(entry.value).path);
    if (!stays[i] && !spared) replacement.replaced.add(entry.dot);
  }
  return replacement;
}

std::vector<std::uint64_t> changes_of(const DocumentPatch& patch) {
  if (patch.replaces_all) return {change_hash("", PathChange::replaced)};
  std::vector<std::uint64_t> changes;
  for (const DocumentPatch::Step& step : patch.steps) {
    const DocumentField field = field_of(step.entry);
    if (field.path.empty()) continue;
    changes.push_back(
        change_hash(field.path, field.is_leaf() ? PathChange::replaced : PathChange::made_object));
  }
  return changes;
}

Replacement renew_concurrent_fields(const std::vector<Sibling>& live, const DotSet& replaced,
                                    std::uint64_t now) {
  const Sibling* const renewal = expiry_entry(visible_fields(live, replaced, now));
  if (renewal == nullptr || !history_of(*renewal).renewed) return {};
  const WriteId base = base_of(*renewal);
  std::vector<const Sibling*> outdated;
  for (const Sibling& root : live) {
    if (!is_root_marker(root) || lifetime_rank(root.expires) >= lifetime_rank(renewal->expires))
      continue;
    const WriteId other = base_of(root);
    if (other == base || (base.request && other.request == base.request)) outdated.push_back(&root);
  }
  DocumentFields fields = effective_fields(live, replaced, now);
  std::erase_if(fields, [&outdated](const DocumentField& field) {
    const auto lent_expiry = [&field](const Sibling* root) {
      return field.entry->expires == root->expires && field.entry->stamp > origin_of(*root);
    };
    return field.path.empty() || std::ranges::none_of(outdated, lent_expiry);
  });
  Replacement renewed;
  for (const DocumentField& field : fields) renewed.replaced.add(field.entry->dot);
  for (const KeptField& field : kept_fields(fields, fields, {}))
    renewed.entries.push_back(copy_of_field(*field.entry, renewal->expires, renewal));
  return renewed;
}

std::string document_text(const std::vector<Sibling>& live, std::uint64_t now) {
  return text_of_fields(effective_fields(live, replaced_fields(live).entries, now));
}

std::optional<DocumentExpiry> document_expiry(const std::vector<Sibling>& live, std::uint64_t now) {
  const Sibling* const entry =
      expiry_entry(visible_fields(live, replaced_fields(live).entries, now));
  if (entry == nullptr) return std::nullopt;
  return DocumentExpiry{entry->expires, origin_of(*entry), history_of(*entry).renewed};
}

std::vector<DocumentPart> document_parts(const std::vector<Sibling>& live, std::uint64_t now) {
  const std::optional<DocumentExpiry> expiry = document_expiry(live, now);
  if (!expiry) return {};
  DocumentFields first = {DocumentField()};  // the root
  std::map<WallTime, DocumentFields, std::greater<>> others;
  for (const DocumentField& field : effective_fields(live, replaced_fields(live).entries, now)) {
    if (field.path.empty()) continue;
    const WallTime expires = field.expires;
    (expires == expiry->expires ? first : others[lifetime_rank(expires)]).push_back(field);
  }
  std::vector<DocumentPart> parts = {{expiry->expires, text_of_fields(first)}};
  for (const auto& [rank, fields] : others)
    parts.push_back({fields.front().entry->expires, text_of_fields(fields)});
  return parts;
}

const Sibling* document_root(const std::vector<Sibling>& live, std::uint64_t now) {
  const ReplacedFields replaced = replaced_fields(live);
  const Sibling* latest = nullptr;
  for (const Sibling& entry : live) {
    if (!is_root_marker(entry) || expired(entry, now) || replaced.entries.contains(entry.dot) ||
        replaced.stale_roots.contains(entry.dot))
      continue;
    if (latest == nullptr || written_later(entry, *latest)) latest = &entry;
  }
  return latest;
}

std::string_view document_meta(const std::vector<Sibling>& live, std::uint64_t now) {
  const Sibling* const root = document_root(live, now);
  return root != nullptr ? std::string_view(root->meta) : std::string_view();
}

std::vector<Sibling> entries_below(const std::vector<Sibling>& live,
                                   std::span<const std::string> names) {
  std::vector<std::string> paths(names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    append_escaped(paths[i], names[i]);
    paths[i] += name_terminator;
  }
  std::vector<Sibling> entries;
  for (const DocumentField& field : visible_fields(live, replaced_fields(live).entries, 0)) {
    const std::string_view path = field.path;
    const auto is_above = [path](const std::string& top) { return path.starts_with(top); };
    if (std::ranges::any_of(paths, is_above)) entries.push_back(*field.entry);
  }
  return entries;
}

bool is_field_entry(std::string_view bytes) {
  Reader reader(bytes);
  const std::string_view path = reader.sized();
  if (!reader.ok()) return false;
  if (!path.empty()) return path.back() == name_terminator;
  return reader.finished() || reader.rest().size() == sizeof(Stamp::packed);
}

}  // namespace ouro::kv
