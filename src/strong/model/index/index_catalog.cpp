#include "strong/model/index/index_catalog.hpp"

#include "base/fields.hpp"
#include "strong/model/encoding.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {

bool IndexCatalog::restore(std::string_view key, const SharedBytes& value) {
  if (key == row_key(RowKind::index_state)) return decode_fields(value, epoch_);
  std::optional<IndexStateRow> state = from_bytes<IndexStateRow>(value);
  if (!state || key != row_key(RowKind::index_state, state->index->spec.id)) return false;
  link(std::move(*state));
  return true;
}

const IndexStateRow* IndexCatalog::find(std::uint64_t id) const {
  const auto found = states_.find(id);
  return found == states_.end() ? nullptr : &found->second;
}

bool IndexCatalog::is_ready(std::uint64_t id) const {
  return in_phase(IndexPhase::ready).contains(id) || in_phase(IndexPhase::built).contains(id);
}

SharedIndexes IndexCatalog::maintained_for(const ReadSet& reads) const {
  SharedIndexes found;
  const auto add = [&found](const SharedIndexes& group) {
    if (std::ranges::find(found, group.front()) == found.end())
      found.insert(found.end(), group.begin(), group.end());
  };
  for (const auto& [length, groups] : maintained_) {
    for (const NamedKey& named : reads.keys) {
      if (!named.exclusive && !named.owner) continue;
      const auto group = groups.find(std::string_view(named.key).substr(0, length));
      if (group != groups.end()) add(group->second);
    }
    for (const NamedRange& named : reads.ranges) {
      if (!named.exclusive) continue;
      const KeyRange& range = named.range;
      for (auto group = groups.lower_bound(std::string_view(range.start).substr(0, length));
           group != groups.end() && (range.end.empty() || group->first < range.end); ++group)
        add(group->second);
    }
  }
  return found;
}

RowChange IndexCatalog::set(IndexStateRow state) {
  const std::uint64_t id = state.index->spec.id;
  RowChange change = put_row(row_key(RowKind::index_state, id), state);
  unlink(id);
  link(std::move(state));
  return change;
}

RowChange IndexCatalog::erase(std::uint64_t id) {
  unlink(id);
  return delete_row(row_key(RowKind::index_state, id));
}

RowChange IndexCatalog::set_epoch(Epoch epoch) {
  epoch_ = epoch;
  return {row_key(RowKind::index_state), SharedBytes(encode_fields(epoch))};
}

void IndexCatalog::link(IndexStateRow state) {
  const IndexSpec& spec = state.index->spec;
  phases_.at(static_cast<std::size_t>(state.phase)).insert(spec.id);
  if (state.phase == IndexPhase::ready && state.index->is_unique() && !state.marked)
    unmarked_.insert(spec.id);
  if (state.is_maintained())
    maintained_[spec.key_prefix.size()][spec.key_prefix].push_back(state.index);
  states_.emplace(spec.id, std::move(state));
}

void IndexCatalog::unlink(std::uint64_t id) {
  const auto node = states_.extract(id);
  if (node.empty()) return;
  const IndexStateRow& state = node.mapped();
  phases_.at(static_cast<std::size_t>(state.phase)).erase(id);
  unmarked_.erase(id);
  if (!state.is_maintained()) return;
  const std::string& prefix = state.index->spec.key_prefix;
  auto& groups = maintained_.at(prefix.size());
  std::erase(groups.at(prefix), state.index);
  if (groups.at(prefix).empty()) groups.erase(prefix);
  if (groups.empty()) maintained_.erase(prefix.size());
}

}  // namespace ouro::strong
