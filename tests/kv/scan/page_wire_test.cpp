#include "kv/scan/page_wire.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

namespace page_wire_test {

using namespace ouro;
using namespace ouro::kv;

namespace {

Message sent(Message message) {
  // A received attachment has one piece.
  std::string bytes;
  for (const SharedBytes& piece : message.attachment) bytes.append(piece.view());
  message.attachment.clear();
  if (!bytes.empty()) message.attachment.emplace_back(std::move(bytes));
  return message;
}

PageOrder some_order() {
  PageOrder order;
  order.epoch = 9;
  order.arc_count = 256;
  order.n = 3;
  order.bucket = "users";
  order.generation = 4;
  order.arcs = {0, 7, 255};
  order.start = "from";
  order.end = "to";
  order.filter = {"p", "s", "e"};
  order.keys = 100;
  order.values = true;
  return order;
}

}  // namespace

TEST_CASE("an order for a page arrives as it was sent") {
  const PageOrder order = some_order();
  const Result<PageOrder> read = decode<PageOrder>(sent(encode(order)));
  REQUIRE(read.has_value());
  CHECK(read->epoch == order.epoch);
  CHECK(read->arc_count == order.arc_count);
  CHECK(read->n == order.n);
  CHECK(read->bucket == order.bucket);
  CHECK(read->generation == order.generation);
  CHECK(read->arcs == order.arcs);
  CHECK(read->start == order.start);
  CHECK(read->end == order.end);
  CHECK(read->filter == order.filter);
  CHECK(read->keys == order.keys);
  CHECK(read->values);
  CHECK_FALSE(read->backwards);
}

TEST_CASE("orders that make no sense are refused") {
  PageOrder order = some_order();
  order.arcs = {7, 7};
  CHECK_FALSE(decode<PageOrder>(encode(order)).has_value());
  order.arcs = {};
  CHECK_FALSE(decode<PageOrder>(encode(order)).has_value());
  order = some_order();
  order.keys = 0;
  CHECK_FALSE(decode<PageOrder>(encode(order)).has_value());
  order = some_order();
  order.backwards = true;
  CHECK_FALSE(decode<PageOrder>(encode(order)).has_value());
}

TEST_CASE("a page arrives as it was sent, with the bytes of its values") {
  Page page;
  page.arcs.push_back({3, {dot(n0, 1), dot(n1, 4)}, {}, {}, "end"});
  page.arcs.front().passed.add({"", "m", {dot(n2, 1)}});
  const PageValue value{dot(n0, 1), {77}, 5, 5, "a/b", SharedBytes(std::string("bytes"))};
  page.arcs.front().keys.push_back({"key", {value}, {dot(n2, 9)}});
  const Result<Page> read = decode_reply<PageOrder>(sent(encode_reply<PageOrder>(page)));
  REQUIRE(read.has_value());
  REQUIRE(read->arcs.size() == 1);
  const ArcPage& arc = read->arcs.front();
  CHECK(arc.arc == 3);
  CHECK(arc.seen == page.arcs.front().seen);
  CHECK(arc.passed == page.arcs.front().passed);
  CHECK(arc.end == "end");
  REQUIRE(arc.keys.size() == 1);
  CHECK(arc.keys[0].data_key == "key");
  CHECK(arc.keys[0].rest == DotSet{dot(n2, 9)});
  REQUIRE(arc.keys[0].live.size() == 1);
  const PageValue& got = arc.keys[0].live[0];
  CHECK(got.dot == value.dot);
  CHECK(got.stamp == value.stamp);
  CHECK(got.expires == 5);
  CHECK(got.size == 5);
  CHECK(got.content_type == "a/b");
  CHECK(got.value.view() == "bytes");
}

TEST_CASE("an error arrives in place of a page, and damage is no page") {
  const Message refused = encode_reply<PageOrder>(Error{ErrorCode::busy, "later"});
  const Result<Page> read = decode_reply<PageOrder>(sent(refused));
  REQUIRE_FALSE(read.has_value());
  CHECK(read.error().code == ErrorCode::busy);
  CHECK(read.error().message == "later");

  Page page;
  page.arcs.push_back({3, {dot(n0, 1)}, {}, {{"key", {}, {dot(n2, 9)}}}, {}});
  const std::string bytes(encode_reply<PageOrder>(page).attachment.front().view());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    Message cut = encode_reply<PageOrder>(page);
    cut.attachment = {SharedBytes(bytes.substr(0, size))};
    CHECK_FALSE(decode_reply<PageOrder>(cut).has_value());
  }
}

}  // namespace page_wire_test
