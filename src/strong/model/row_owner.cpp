#include "strong/model/row_owner.hpp"

#include "base/coding.hpp"
#include "strong/model/index/index_rows.hpp"
#include "strong/model/rows.hpp"

namespace ouro::strong {
namespace {

/// An overlong varint, with which no encoded row begins.
constexpr std::string_view receipt_tag_mark{"\x82\x00", 2};
constexpr std::size_t receipt_tag_size = receipt_tag_mark.size() + sizeof(ring::Token);

}  // namespace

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
    case RowKind::image:
    case RowKind::lease:
    case RowKind::new_value:
    case RowKind::note:
    case RowKind::old_value:
    case RowKind::pin:
    case RowKind::place:
    case RowKind::queue:
    case RowKind::split:
    case RowKind::state:
    case RowKind::stream:
    case RowKind::stream_index:
    case RowKind::values:
      break;
  }
  return SplitRule::stays;
}

std::optional<ring::Token> token_of_row(const KeyLayout& layout, std::string_view row_key,
                                        std::string_view value) {
  const auto kind = static_cast<RowKind>(row_key.front());
  if (kind == RowKind::key) return layout.token_of(row_key.substr(1));
  if (kind == RowKind::index || kind == RowKind::claim) return token_of_index_row(row_key);
  if (kind == RowKind::expiry) {
    const std::optional<NumberedKey> due = split_row_key(row_key);
    if (due && due->rest.starts_with(static_cast<char>(RowKind::key)))
      return layout.token_of(due->rest.substr(1));
  }
  if ((kind == RowKind::receipt || kind == RowKind::retention) && !receipt_tag_in(value).empty())
    return load_fixed<ring::Token>(value.data() + receipt_tag_mark.size());
  return std::nullopt;
}

std::string receipt_tag(ring::Token token) {
  std::string tag(receipt_tag_mark);
  put_fixed(tag, token);
  return tag;
}

std::string_view receipt_tag_in(std::string_view value) {
  const bool tagged = value.size() >= receipt_tag_size && value.starts_with(receipt_tag_mark);
  return value.substr(0, tagged ? receipt_tag_size : 0);
}

bool OwnerFilter::owns_row(std::string_view row_key, std::string_view value) const {
  if (!layout_) return true;
  const std::optional<ring::Token> token = token_of_row(*layout_, row_key, value);
  return !token || layout_->shard_of_token(*token) == shard_;
}

}  // namespace ouro::strong
