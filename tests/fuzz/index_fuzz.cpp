// JSON values and queries, one per line. The two parsers must agree, terms must sort like exact
// terms, and the first position of a match must be one of its rows, within the query's range.
#include "base/check.hpp"
#include "json/json_value.hpp"
#include "kv/model/index/query.hpp"
#include "kv/model/index/term.hpp"
#include "tests/indexes/listed_rows.hpp"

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
  if (query.aggregation)
    if (const Result<QueryTotals> totals = query.aggregation->of(document))
      check(parse_json_value(query.aggregation->json(*totals)).has_value());
  for (const IndexSchema& index : {IndexSchema({"i", {"a", "-b.c"}, "", 1}, 1),
                                   IndexSchema({"i", {"b.a", "a", "-b.c"}, "", 1, 0, 2, 2}, 1)}) {
    const QueryPlan plan(query.where, index, query.reverse);
    const std::optional<std::string> tuple = plan.listed_tuple(document);
    if (!tuple) continue;
    const std::string position = *tuple + "key";
    check(index.key_at(position) == "key");
    const auto rows = nominating_rows(plan, text);
    check(!rows || std::ranges::count(*rows, position) == 1);
  }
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
