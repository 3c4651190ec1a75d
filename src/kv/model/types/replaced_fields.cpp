#include "kv/model/types/replaced_fields.hpp"

#include "base/coding.hpp"
#include "kv/model/types/document_history.hpp"
#include "kv/model/types/member_key.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace ouro::kv {
namespace {

enum class FieldFate : std::uint8_t {
  stays,
  /// Another attempt was overwritten, but retries have crossed, so the new value may be replaced in
  /// turn. The entry goes only if another one takes its place.
  yields,
  replaced,
};

/// The removals and attempts that the entries of one document know. Borrows the entries.
class RemovalIndex {
 public:
  RemovalIndex(const std::vector<Sibling>& live, std::span<const WriteId> archived) {
    for (const WriteId& attempt : archived) attempts_[attempt.request].insert(attempt.dot);
    for (const Sibling& entry : live) {
      if (entry.source.request) attempts_[entry.source.request].insert(entry.source.dot);
      if (entry.removed && !entry.idempotency_key.empty())
        attempts_[request_of(entry)].insert(entry.dot);
      for (const Receipt& receipt : entry.receipts)
        attempts_[{receipt.key, receipt.content}].insert(receipt.dot);
      const DocumentHistory history = history_of(entry);
      for (const Removal& removal : history.removals) {
        by_write_.emplace(removal.write.dot, removal);
        for (Reader reader(removal.changes); !reader.finished();)
          removals_.emplace(reader.fixed<std::uint64_t>(), removal);
      }
    }
    for (const auto& [request, dots] : attempts_)
      if (dots.size() > 1) repeated_.insert(request);
  }

  /// What the removals with this change at `path` mean for a field that `source` set.
  FieldFate fate(const WriteId& source, std::string_view path, PathChange change) const {
    FieldFate result = FieldFate::stays;
    const auto [first, end] = removals_.equal_range(change_hash(path, change));
    for (auto each = first; each != end; ++each) {
      const Removal& removal = each->second;
      if (removal.had_seen(source.dot)) return FieldFate::replaced;
      if (removal.write.request == source.request || !saw_attempt(removal, source.request))
        continue;
      if (!may_follow(source, removal)) return FieldFate::replaced;
      // A late attempt must not remove what came after an earlier one.
      if (repeated_.contains(removal.write.request)) continue;
      if (change == PathChange::erased) return FieldFate::replaced;
      // A PUT spares such a patch, because the PUT's own value of the field may be gone.
      if (!path.empty() || is_put(source)) result = FieldFate::yields;
    }
    return result;
  }

  /// The same for both changes that cover everything below `path`.
  FieldFate fate_below(const WriteId& source, std::string_view path) const {
    return std::max(fate(source, path, PathChange::erased),
                    fate(source, path, PathChange::overwritten));
  }

 private:
  bool is_put(const WriteId& write) const {
    const auto [first, end] = removals_.equal_range(change_hash("", PathChange::overwritten));
    return std::any_of(first, end,
                       [&](const auto& each) { return each.second.write.dot == write.dot; });
  }

  bool saw_attempt(const Removal& removal, const RequestId& request) const {
    const auto found = attempts_.find(request);
    if (found == attempts_.end()) return false;
    return std::ranges::any_of(found->second,
                               [&](const Dot& dot) { return removal.had_seen(dot); });
  }

  /// Whether `write` had seen a repeated request that `removal` had not. Another attempt of that
  /// request may have come after the removal, so that each of the writes precedes the other.
  bool may_follow(const WriteId& write, const Removal& removal) const {
    const auto own = by_write_.find(write.dot);
    return own != by_write_.end() && std::ranges::any_of(repeated_, [&](const RequestId& request) {
             return saw_attempt(own->second, request) && !saw_attempt(removal, request);
           });
  }

  std::map<RequestId, std::set<Dot>> attempts_;
  std::set<RequestId> repeated_;
  std::map<Dot, Removal> by_write_;
  std::multimap<std::uint64_t, Removal> removals_;  // by change_hash()
};

/// The fate of an entry under the patches of a history.
struct PatchedField {
  FieldFate fate = FieldFate::stays;
  std::string_view path;  ///< The entry's own or, if it yields, the one that was overwritten.
};

PatchedField apply_removals(const RemovalIndex& index, const Sibling& entry) {
  Reader reader(entry.value.view());
  const std::string_view path = reader.sized();
  PatchedField result{FieldFate::stays, path};
  for (std::size_t end = 0; end < path.size();) {
    end = path.find(name_terminator, end) + 1;
    FieldFate fate = index.fate_below(source_of(entry), path.substr(0, end));
    if (end == path.size() && !reader.finished())
      fate = std::max(fate, index.fate(source_of(entry), path, PathChange::made_object));
    if (fate > result.fate) result = {fate, path.substr(0, end)};
  }
  return result;
}

}  // namespace

bool is_root_marker(const Sibling& entry) {
  return entry.kind == EntryKind::field && !entry.removed && entry.value.view().starts_with('\0');
}

WriteId base_of(const Sibling& root) {
  return root.history.empty() && !root.removed ? source_of(root) : history_of(root).base;
}

bool has_concurrent_histories(const std::vector<Sibling>& live) {
  const auto ends_a_branch = [](const Sibling& entry) {
    return entry.removed || is_root_marker(entry);
  };
  return live.size() > 1 && std::ranges::count_if(live, ends_a_branch) > 1 && has_history(live);
}

ReplacedFields replaced_fields(const std::vector<Sibling>& live,
                               std::span<const WriteId> archived) {
  if (!has_concurrent_histories(live)) return {};
  const RemovalIndex index(live, archived);
  const bool a_document_stays = std::ranges::any_of(live, [&index](const Sibling& entry) {
    const WriteId base = entry.removed || is_root_marker(entry) ? base_of(entry) : WriteId();
    return base && index.fate_below(base, "") == FieldFate::stays;
  });
  const auto went_with_document = [&](const WriteId& write) {
    const FieldFate fate = index.fate_below(write, "");
    return fate == FieldFate::replaced || (fate == FieldFate::yields && a_document_stays);
  };
  ReplacedFields replaced;
  std::set<std::string_view> staying;
  std::vector<std::pair<Dot, std::string_view>> yielding;
  for (const Sibling& entry : live) {
    if (entry.kind != EntryKind::field || entry.removed) continue;
    if (is_root_marker(entry) && went_with_document(base_of(entry)))
      replaced.stale_roots.add(entry.dot);
    const PatchedField field = apply_removals(index, entry);
    if (field.fate == FieldFate::replaced || went_with_document(source_of(entry)))
      replaced.entries.add(entry.dot);
    else if (field.fate == FieldFate::yields)
      yielding.emplace_back(entry.dot, field.path);
    else
      staying.insert(field.path);
  }
  for (const auto& [dot, path] : yielding) {
    const auto successor = staying.lower_bound(path);
    if (successor != staying.end() && successor->starts_with(path)) replaced.entries.add(dot);
  }
  return replaced;
}

}  // namespace ouro::kv
