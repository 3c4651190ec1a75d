#include "kv/hints/hint.hpp"

#include "kv/hints/hint_wire.hpp"
#include "kv/model/storage_key.hpp"
#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

#include <string>

namespace ouro::kv::hint_test {
namespace {

Hint sample(const std::string& key = "k", ring::Token token = 77) {
  Hint hint;
  hint.target = n2;
  hint.data_key = data_key({token, "b", 1, key});
  hint.n = 3;
  hint.dot = dot(n0, 9);
  hint.since = 1'700'000'000'000'000;
  hint.frame = {{sibling(dot(n0, 9), "new"), sibling(dot(n1, 2), "beside it")},
                dot_set({dot(n0, 8), dot(n0, 9), dot(n1, 2)}),
                {dot(n0, 9)}};
  return hint;
}

TEST_CASE("a hint comes back from the disk as it was kept") {
  const Hint hint = sample();
  const std::string value(joined(encode_hint(hint)).view());
  const Result<Hint> read = decode_hint(hint_key(hint), SharedBytes(value));
  REQUIRE(read.has_value());
  CHECK(read->target == hint.target);
  CHECK(read->data_key == hint.data_key);
  CHECK(read->n == hint.n);
  CHECK(read->dot == hint.dot);
  CHECK(read->since == hint.since);
  CHECK(dots_of(read->frame.live) == dots_of(hint.frame.live));
  CHECK(read->frame.live[0].value.view() == "new");
  CHECK(read->frame.context == hint.frame.context);
  CHECK(read->frame.names == hint.frame.names);
  CHECK(hint_since(value) == hint.since);
}

TEST_CASE("hints of one target lie in the order of tokens, those of one key together") {
  const std::string low = hint_key(sample("a", 5)), high = hint_key(sample("a", 6));
  CHECK(low < high);
  const std::string prefix = hint_prefix(n2, sample().data_key);
  CHECK(hint_key(sample()).starts_with(prefix));
  CHECK(prefix.starts_with(hint_prefix(n2)));
  CHECK_FALSE(hint_key(sample("other")).starts_with(prefix));
}

TEST_CASE("damaged hints are refused") {
  const Hint hint = sample();
  const std::string key = hint_key(hint), value(joined(encode_hint(hint)).view());
  for (std::size_t size = 0; size < value.size(); ++size)
    CHECK_FALSE(decode_hint(key, SharedBytes(value.substr(0, size))).has_value());
  CHECK_FALSE(decode_hint(key.substr(1), SharedBytes(value)).has_value());
  CHECK_FALSE(decode_hint(hint_key(sample("other")), SharedBytes(value)).has_value());
  std::string later = value;
  later[0] = 4;
  CHECK(decode_hint(key, SharedBytes(later)).error().code == ErrorCode::unsupported);
}

/// As the transport hands it over.
Message received(Message message) {
  message.attachment = {joined(message.attachment)};
  return message;
}

TEST_CASE("rows travel as they lie in the table") {
  const Hint one = sample("a"), other = sample("b");
  DeliverOrder order{
      12,
      {{hint_key(one), joined(encode_hint(one))}, {hint_key(other), joined(encode_hint(other))}}};
  const Result<DeliverOrder> read = decode<DeliverOrder>(received(encode(order)));
  REQUIRE(read.has_value());
  CHECK(read->epoch == 12);
  REQUIRE(read->rows.size() == 2);
  CHECK(decode_hint(read->rows[1].key, read->rows[1].value)->data_key == other.data_key);

  Message longer = received(encode(order));
  longer.meta.push_back('\0');
  CHECK_FALSE(decode<DeliverOrder>(longer).has_value());
}

TEST_CASE("small hints travel compressed", "[merged-hints]") {
  DeliverOrder order;
  std::size_t bytes = 0;
  for (int key = 0; key < 50; ++key) {
    const Hint hint = mergeable(sample(std::to_string(key)));
    order.rows.push_back({hint_key(hint), joined(encode_hint(hint))});
    bytes += order.rows.back().value.size();
  }
  Message message = received(encode(order));
  CHECK(message.attachment_size() < bytes / 2);
  const Result<DeliverOrder> read = decode<DeliverOrder>(message);
  REQUIRE(read.has_value());
  for (std::size_t i = 0; i < order.rows.size(); ++i)
    CHECK(read->rows.at(i).value.view() == order.rows[i].value.view());
  message.attachment = {message.attachment.front().part(1)};
  CHECK_FALSE(decode<DeliverOrder>(message).has_value());
}

TEST_CASE("each delivered row has an answer of its own") {
  Deliveries deliveries(3);
  deliveries[1] = Error{ErrorCode::stale_epoch, "not mine"};
  const Message message = encode_reply<DeliverOrder>(deliveries);
  const Result<Deliveries> read = decode_reply<DeliverOrder>(message);
  REQUIRE(read.has_value());
  CHECK((*read)[0].has_value());
  CHECK((*read)[1].error().code == ErrorCode::stale_epoch);
  CHECK((*read)[2].has_value());
  CHECK(status_per_row(read, 3)[0].has_value());
  CHECK(status_per_row(read, 2)[0].error().code == ErrorCode::io);
  CHECK(status_per_row(read, 4)[3].error().code == ErrorCode::io);
  CHECK(status_per_row(decode_reply<DeliverOrder>(Message()), 1)[0].error().code == ErrorCode::io);
}

TEST_CASE("a request to keep a hint and an operator's wish arrive as they were sent") {
  const Result<KeepOrder> keep = decode<KeepOrder>(received(encode(KeepOrder{4, sample()})));
  REQUIRE(keep.has_value());
  CHECK(keep->epoch == 4);
  CHECK(keep->hint.target == n2);
  const HintControl sync{HintControl::Verb::sync, n1};
  const Result<HintControl> control = decode<HintControl>(encode(sync));
  REQUIRE(control.has_value());
  CHECK(control->verb == HintControl::Verb::sync);
  CHECK(control->target == n1);
}

}  // namespace
}  // namespace ouro::kv::hint_test
