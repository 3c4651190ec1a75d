// JSON values and queries, one per line. The two parsers must agree, terms must sort like exact
// terms, and the first position of a match must be one of its rows, within the query's range.
#include "base/check.hpp"
#include "kv/model/index/query.hpp"
#include "kv/model/index/term.hpp"
#include "kv/model/types/json_value.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

using namespace ouro;
using namespace ouro::kv;

namespace {

void check_terms(std::string_view a, std::string_view b) {
  std::string term_a, term_b;
  const bool distinct = append_term(term_a, a);
  append_term(term_b, b);
  check(term_size(term_a + term_b, false) == term_a.size());
  const std::string exact_a = exact_term(a), exact_b = exact_term(b);
  if (term_a != term_b) check((term_a < term_b) == (exact_a < exact_b) && exact_a != exact_b);
  if (term_a == term_b && distinct) check(exact_a == exact_b);
}

void check_match(const QueryBody& query, const JsonTree& document, std::string_view text) {
  check(parse_json_value(query.shown_part(document)).has_value());
  const IndexSchema index({"i", {"a", "-b.c"}, "", 1}, 1);
  const std::optional<std::string> terms = query.where.first_terms(document, index, query.reverse);
  if (!terms) return;
  const std::string position = *terms + "key";
  check(index.key_at(position) == "key");
  const PositionRange range = query.where.range_in(index);
  check(position >= range.start && (range.end.empty() || position < range.end));
  Sibling value;
  value.value = SharedBytes(std::string(text));
  const RecordRows rows = index.rows_of("key", {value});
  check(rows.oversized || std::ranges::binary_search(rows.keys, index.prefix() + position));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const std::string_view first = input.substr(0, input.find('\n'));
  const std::string_view second = input.substr(std::min(size, first.size() + 1));
  JsonTree a, b;
  const bool valid_a = a.parse(first), valid_b = b.parse(second);
  if (const Result<JsonValue> value = parse_json_value(first)) {
    std::string written;
    append_json(written, *value);
    check(JsonTree().parse(written));
  }
  constexpr JsonTree::Node root = JsonTree::root;
  if (valid_a && valid_b && a.is_scalar(root) && b.is_scalar(root))
    check_terms(a.text(root), b.text(root));
  if (const Outcome<QueryBody> query = parse_query(first); query && valid_b && b.is_object(root))
    check_match(*query, b, second);
  return 0;
}
