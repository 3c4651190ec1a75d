#include "kv/scan/merge_names.hpp"

#include "kv/scan/name_page.hpp"
#include "kv/scan/page_wire.hpp"
#include "kv/wire/wire.hpp"
#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::kv::merge_names_test {
namespace {

NamedKey full(std::string name, std::uint64_t digest, ring::Arc arc = 0) {
  NamedKey key{std::move(name), arc, digest, true};
  key.live.push_back({{{NodeId(1), 1}, digest}, {}, 0, 5, "text/plain", SharedBytes("bytes")});
  return key;
}
NamedKey short_form(std::string name, std::uint64_t digest, ring::Arc arc = 0) {
  return {std::move(name), arc, digest, false};
}

/// "a" where replicas agree, "a?" where the key must be read.
std::string told(const ToldNames& names) {
  std::string text;
  for (const ToldName& each : names.names) text += each.key.name + (each.agreed ? " " : "? ");
  return text + "|" + names.end;
}

TEST_CASE("what all that were asked have alike is told as it is", "[names]") {
  const ToldNames merged = merge_names(
      {{{full("a", 1), full("b", 2)}, {}}, {{short_form("a", 1), short_form("b", 2)}, {}}}, {2});
  CHECK(told(merged) == "a b |");
  CHECK(merged.names[0].key.live.at(0).value.view() == "bytes");
}

TEST_CASE("what replicas do not agree on must be read", "[names]") {
  // One has not got b, or knows that it is gone; of c the other has another value.
  CHECK(told(merge_names({{{full("a", 1), full("b", 2), full("c", 3)}, {}},
                          {{short_form("a", 1), short_form("c", 4), short_form("d", 5)}, {}}},
                         {2})) == "a b? c? d? |");
}

TEST_CASE("a key counts once as many have told as its arc needs", "[names]") {
  CHECK(told(merge_names({{{full("a", 1, 0), full("b", 2, 1)}, {}}}, {1, 2})) == "a b? |");
  CHECK(told(merge_names({{{full("a", 1, 9)}, {}}}, {1})) == "a? |");  // there is no such arc
}

TEST_CASE("nothing is told beyond where somebody broke off", "[names]") {
  const std::vector<NamePage> pages{{{full("a", 1), full("b", 2), full("c", 3)}, "d"},
                                    {{short_form("a", 1)}, "b"}};
  CHECK(told(merge_names(pages, {2})) == "a |b");
  const std::vector<NamePage> backwards{{{full("b", 2), full("c", 3)}, "b"},
                                        {{short_form("c", 3)}, "c"}};
  CHECK(told(merge_names(backwards, {2}, true)) == "c |c");
}

Message sent(Message message) {
  std::string bytes;
  for (const SharedBytes& piece : message.attachment) bytes.append(piece.view());
  message.attachment.clear();
  if (!bytes.empty()) message.attachment.emplace_back(std::move(bytes));
  return message;
}

TEST_CASE("pages of names arrive as they were sent", "[names]") {
  const NamePage page{{full("a", 1), short_form("b", 2, 255)}, "c"};
  const Result<NamePage> read = decode_reply<NameOrder>(sent(encode_reply<NameOrder>(page)));
  REQUIRE(read);
  CHECK(read->end == "c");
  REQUIRE(read->keys.size() == 2);
  CHECK((read->keys[0].full && !read->keys[1].full));
  CHECK(read->keys[0].live.at(0).value.view() == "bytes");
  CHECK(read->keys[1].arc == 255);
  CHECK(read->keys[1].digest == 2);
  const Message whole = sent(encode_reply<NameOrder>(page));
  for (std::size_t size = 0; size < whole.attachment[0].size(); ++size) {
    Message cut = whole;
    cut.attachment[0] = whole.attachment[0].part(0, size);
    CHECK_FALSE(decode_reply<NameOrder>(cut));
  }
}

TEST_CASE("an order for names arrives as it was sent, and one without sense is refused",
          "[names]") {
  NameOrder order;
  order.epoch = 9;
  order.arc_count = 256;
  order.n = 3;
  order.bucket = "users";
  order.generation = 4;
  order.arcs = order.full = ArcMask(256);
  order.arcs.add(255);
  order.start = "from";
  order.end = "to";
  order.keys = 100;
  order.backwards = true;
  const Result<NameOrder> read = decode<NameOrder>(encode(order));
  REQUIRE(read);
  CHECK((read->epoch == 9 && read->arc_count == 256 && read->n == 3 && read->generation == 4));
  CHECK((read->bucket == "users" && read->start == "from" && read->end == "to"));
  CHECK((read->keys == 100 && read->backwards && !read->values));
  CHECK((read->arcs.contains(255) && !read->arcs.contains(254) && read->full.count() == 0));
  order.full = ArcMask(128);
  CHECK_FALSE(decode<NameOrder>(encode(order)));
  order.full = ArcMask(256);
  order.keys = 0;
  CHECK_FALSE(decode<NameOrder>(encode(order)));
}

TEST_CASE("a reply about names carries the error of its replica", "[names]") {
  const Error busy{ErrorCode::busy, "too many"};
  CHECK(decode_reply<NameOrder>(encode_reply<NameOrder>(busy)).error().code == ErrorCode::busy);
}

}  // namespace
}  // namespace ouro::kv::merge_names_test
