// The pure parts of the DynamoDB API's operations: decoding, outcomes and responses.
#include "base/random.hpp"
#include "tests/api/dynamodb_samples.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <array>
#include <string>
#include <string_view>

namespace ouro::api::ddb::dynamodb_requests_test {

using namespace sampled;
using Code = strong::FailureCode;

/// A valid request for orders().
struct Bound {
  Bound(std::string_view text, Expected<ItemRequest> (*decode)(Parameter)) {
    REQUIRE(!body.parse(text));
    Expected<ItemRequest> decoded = decode(body.root());
    REQUIRE(decoded.has_value());
    request = *std::move(decoded);
    for (ItemAction& action : request.actions) REQUIRE(bind_table(action, orders()).has_value());
  }

  RequestBody body{"dynamodb"};
  ItemRequest request;
};

TEST_CASE("no failure that is unknown or temporary becomes a DynamoDB client error") {
  for (int code = 1; code <= static_cast<int>(Code::no_table); ++code) {
    CAPTURE(code);
    strong::Failure failure{static_cast<Code>(code)};
    if (failure.retryable()) CHECK(error_of(failure).problem.status >= 500);
    failure.indeterminate = true;
    CHECK(!is_outdated(failure));
    Bound bound(update, decode_update);
    CHECK(settle_actions(bound.request, bound.request.actions, failure).value().type.empty());
    CHECK(error_of(failure).problem.indeterminate);
  }
}

TEST_CASE("a DynamoDB batch reports as unprocessed only what was certainly not applied") {
  Bound bound(batch, decode_batch_write);
  ItemRequest& request = bound.request;
  request.actions[1].failure = unavailable("no leader");
  CHECK(!batch_error(request, false));
  CHECK(*item_response(request) ==
        R"({"UnprocessedItems":{"orders":[{"DeleteRequest":{"Key":{"id":{"S":"b"}}}}]}})");
  CHECK(batch_error(request, true).value().problem.indeterminate);
  request.actions[0].failure = invalid("over quota");
  CHECK(batch_error(request, false).value().problem.status == 503);
  request.actions[1].failure = unknown_outcome("timed out");
  CHECK(batch_error(request, false).value().problem.indeterminate);
}

TEST_CASE("DynamoDB calls share a receipt only if user and invocation are the same") {
  const Bound bound(update, decode_update);
  const auto key = [&bound](std::string_view user, std::string_view id) {
    return txn_of(bound.request, bound.request.actions, user, id).idempotency_key;
  };
  const std::string long_id(1000, 'x');
  CHECK(key("ann", "1") != key("bob", "1"));
  CHECK(key("ann", "11") != key("ann1", "1"));
  CHECK(key("ann", long_id) != key("ann", long_id + 'x'));
  CHECK(key("ann", long_id).size() <= 256);
}

TEST_CASE("changing an index key consumes two write units of the index") {
  Bound bound(update, decode_update);
  bound.request.actions[0].result = {
      .value = {.bytes = SharedBytes(nullptr, stored_item)}, .size_before = 8, .size_after = 8};
  CHECK(*item_response(bound.request) ==
        R"({"Attributes":{"g":{"S":"y"}},"ConsumedCapacity":{"TableName":"orders",)"
        R"("CapacityUnits":3.0,"Table":{"CapacityUnits":1.0},)"
        R"("GlobalSecondaryIndexes":{"by_g":{"CapacityUnits":2.0}}}})");
}

TEST_CASE("a batch of numbers with many zeros has a bounded DynamoDB response") {
  std::string keys, stored = R"({"id":"a","l":[0)";
  for (int i = 0; i < 4; ++i) keys += R"(,{"id":{"S":")" + std::to_string(i) + R"("}})";
  for (int i = 0; i < 130'000; ++i) stored += ",1e125";
  stored += "]}";
  const std::string text = R"({"RequestItems":{"orders":{"Keys":[)" + keys.substr(1) + "]}}}";
  Bound bound(text, decode_batch_get);
  for (ItemAction& action : bound.request.actions)
    action.result.value.bytes = SharedBytes(nullptr, stored);
  CHECK(item_response(bound.request)->ends_with(R"([{"id":{"S":"2"}},{"id":{"S":"3"}}]}}})"));
}

/// Replaces one value by an odd one, or by another part of the request.
std::string mutated(std::string_view text, Random& random) {
  constexpr std::array<std::string_view, 9> odd{"null", "{}", "[]",   "[null]", R"("")",
                                                "0",    "-1", "1e99", "true"};
  JsonTree tree;
  REQUIRE(tree.parse(text));
  const auto any_value = [&] {
    return tree.text(static_cast<JsonTree::Node>(1 + random.below(tree.after(0) - 1)));
  };
  const std::string_view old = any_value();
  return std::string(text).replace(static_cast<std::size_t>(old.data() - text.data()), old.size(),
                                   random.one_in(3) ? any_value() : odd[random.below(odd.size())]);
}

TEST_CASE("a mutated DynamoDB request gets a well-formed response or a client error") {
  for (const std::uint64_t seed : Seeds(1000, 200)) {
    SeededRandom random(seed);
    for (const Sample& sample : samples()) {
      std::string text(sample.text);
      for (int mutations = 0; mutations < 3; ++mutations, text = mutated(text, random)) {
        CAPTURE(seed, text);
        RequestBody body("dynamodb");
        REQUIRE(!body.parse(text));
        const Expected<std::string> response = sample.respond(body.root());
        if (mutations == 0) REQUIRE(response.has_value());
        REQUIRE((response ? !body.root().error() : response.error().problem.status == 400));
        REQUIRE(JsonTree().parse_object(response ? *response : error_json(response.error())));
      }
    }
  }
}

}  // namespace ouro::api::ddb::dynamodb_requests_test
