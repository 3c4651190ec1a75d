#include "kv/hints/hint_places.hpp"

#include "base/coding.hpp"
#include "kv/hints/hint.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"

#include <algorithm>
#include <limits>
#include <string>

namespace ouro::kv {
namespace {

/// On fewer nothing can be said of the others: many writes may have been of one key.
constexpr std::size_t tokens_min = 16;

/// What the rows from a token on begin with.
std::string place_of(NodeId target, ring::Token token) {
  std::string key = hint_prefix(target);
  put_big64(key, token);
  return key;
}

/// `rows` lie on the first `covered` tokens of `width`.
std::uint64_t scaled(std::uint64_t rows, ring::Token covered, ring::Token width) {
  const double part = static_cast<double>(covered + 1) / static_cast<double>(width);
  return static_cast<std::uint64_t>(static_cast<double>(rows) / part);
}

}  // namespace

Result<HintsByArc> hints_by_arc(engine::Db& db, std::uint32_t arc_count, std::size_t sample) {
  const std::size_t of_arc = std::max(sample / arc_count, 2 * tokens_min);
  const ring::Token width = std::numeric_limits<ring::Token>::max() / arc_count;
  HintsByArc found;
  ring::Token last = 0;
  std::size_t tokens = 0;  // of the present arc
  const auto rows = db.scan(hints_table, {std::string(), std::string()});
  rows->seek_to_first();
  while (rows->valid()) {
    const Result<HintKey> key = parse_hint_key(rows->key());
    if (!key) return key.error();
    const ring::Arc arc = ring::arc_of(key->token, arc_count);
    std::uint64_t& count = found[key->target][arc];
    if (count == 0) tokens = 0;
    if (tokens == 0 || key->token != last) ++tokens;
    last = key->token;
    if (++count < of_arc) {
      rows->next();
      continue;
    }
    if (tokens >= tokens_min)
      count = scaled(count, last - ring::first_token(arc, arc_count), width);
    const std::string next = arc + 1 < arc_count
                                 ? place_of(key->target, ring::first_token(arc + 1, arc_count))
                                 : prefix_end(hint_prefix(key->target));
    if (next.empty()) break;
    rows->seek(next);
  }
  if (const Status status = rows->status(); !status) return status.error();
  return found;
}

}  // namespace ouro::kv
