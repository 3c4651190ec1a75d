#include "strong/model/row_owner.hpp"

#include "strong/model/index/index_rows.hpp"
#include "strong/model/rows.hpp"

namespace ouro::strong {

SplitRule split_rule_of(std::string_view row_key) {
  switch (static_cast<RowKind>(row_key.front())) {
    case RowKind::key:
    case RowKind::expiry:
    case RowKind::receipt:
    case RowKind::retention:
    case RowKind::index:
    case RowKind::claim:
      return SplitRule::by_token;
    case RowKind::index_state:
    case RowKind::tables:
      return SplitRule::definition;
    case RowKind::attachment:
    case RowKind::decision:
    case RowKind::events:
    case RowKind::hold:
    case RowKind::lease:
    case RowKind::note:
    case RowKind::place:
    case RowKind::queue:
    case RowKind::split:
    case RowKind::state:
    case RowKind::values:
      break;
  }
  return SplitRule::stays;
}

std::optional<ring::Token> token_of_row(const KeyLayout& layout, std::string_view row_key) {
  const auto kind = static_cast<RowKind>(row_key.front());
  if (kind == RowKind::key) return layout.token_of(row_key.substr(1));
  if (kind == RowKind::index || kind == RowKind::claim) return token_of_index_row(row_key);
  if (kind == RowKind::expiry) {
    const std::optional<NumberedKey> due = split_row_key(row_key);
    if (due && due->rest.starts_with(static_cast<char>(RowKind::key)))
      return layout.token_of(due->rest.substr(1));
  }
  return std::nullopt;
}

bool OwnerFilter::owns_row(std::string_view row_key) const {
  if (!layout_) return true;
  const std::optional<ring::Token> token = token_of_row(*layout_, row_key);
  return !token || layout_->shard_of_token(*token) == shard_;
}

}  // namespace ouro::strong
