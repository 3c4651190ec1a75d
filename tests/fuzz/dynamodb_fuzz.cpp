// The body of a DynamoDB request, a stored item, or an encoded expression. Whatever is accepted
// must survive its encodings and evaluate to a valid item, and every error must be UTF-8.
#include "base/check.hpp"
#include "base/text.hpp"
#include "dynamodb/encoding.hpp"
#include "dynamodb/expressions.hpp"
#include "dynamodb/stored.hpp"
#include "dynamodb/wire.hpp"
#include "tests/api/dynamodb_samples.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::dynamodb {
namespace {

template <class T>
bool is_accepted(const Result<T>& result) {
  check(result || (!result.error().message.empty() && is_utf8(result.error().message)));
  return result.has_value();
}

void check_item(const Item& item) {
  const std::string stored = to_stored(item);
  check(from_stored(stored) == item);
  std::string wire, transcoded;
  std::size_t size = 0;
  append_wire(wire, item);
  check(append_stored_as_wire(transcoded, stored, &size) && transcoded == wire &&
        size == size_of(item));
}

void try_condition(const Condition& condition, const Item& item) {
  check(matches(decode_condition(encode_condition(condition)).value(), item) ==
        matches(condition, item));
  const KeySchema schema{{{"p"}, {"n", cluster::KeyType::number}}};
  const Result<KeyCondition> selected = key_condition_of(condition, schema);
  const Result<std::string> key = key_of_item("t", schema, item);
  if (is_accepted(selected) && is_accepted(key))
    check(table_span("t", *selected).contains(*key) == matches(condition, item));
}

void try_update(const Update& update, const Item& item) {
  Item written;
  const Result<Item> result =
      apply_update(decode_update(encode_update(update, {})).value().update, item, &written);
  if (!is_accepted(result)) return;
  check(size_of(*result) <= item_size_max);
  check_item(*result);
  check_item(written);
}

void try_request(Json request, Item item) {
  if (const Result<Item> given = parse_item(request["Item"]); is_accepted(given))
    check_item(item = *given);
  for (const bool is_query : {false, true}) {
    const Result<Expressions> parsed =
        parse_expressions(request, {true, true, true, true, is_query});
    if (!is_accepted(parsed)) continue;
    for (const auto* condition : {&parsed->condition, &parsed->filter, &parsed->key_condition})
      if (*condition) try_condition(**condition, item);
    if (parsed->update) try_update(*parsed->update, item);
    if (parsed->projection) check_item(project(*parsed->projection, item));
  }
}

/// Every operation responds with a JSON object or a client error, and overlooks no violation.
void try_operations(std::string_view input) {
  static const auto operations = api::ddb::sampled::samples();
  for (const auto& operation : operations) {
    api::ddb::RequestBody body("dynamodb");
    if (body.parse(input)) return;
    const api::ddb::Expected<std::string> response = operation.respond(body.root());
    check(response ? !body.root().error() : response.error().problem.status == 400);
    check(JsonTree().parse_object(response ? *response : error_json(response.error())));
  }
}

void try_input(std::string_view input) {
  try_operations(input);
  static const Item sample =
      *from_stored(R"({"p":"a","n":5,"l":[1,[2],{"k":null}],"m":{"k":true},"s":{"$NS":[1,2]}})");
  JsonTree tree;
  if (const Result<Json> request = parse_request(input, tree); is_accepted(request))
    try_request(*request, sample);
  if (const auto item = from_stored(input)) check_item(*item);
  std::string transcoded;
  if (append_stored_as_wire(transcoded, input))
    check(tree.parse(transcoded, {2 * request_nesting_max}));
  if (const auto condition = decode_condition(input)) try_condition(*condition, sample);
  if (const auto keyed = decode_update(input)) try_update(keyed->update, sample);
}

}  // namespace
}  // namespace ouro::dynamodb

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  ouro::dynamodb::try_input({reinterpret_cast<const char*>(data), size});
  return 0;
}
