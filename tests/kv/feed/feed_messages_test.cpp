#include "kv/feed/feed_messages.hpp"

#include "tests/kv/samples.hpp"
#include "tests/support/catch.hpp"

namespace feed_messages_test {

using namespace ouro;
using namespace ouro::kv;

TEST_CASE("questions about changes arrive as they were sent") {
  const Result<ActivityOrder> activity = decode<ActivityOrder>(encode(ActivityOrder{7, 99}));
  REQUIRE(activity.has_value());
  CHECK(activity->run == 7);
  CHECK(activity->after == 99);

  ChangesOrder order{9, 256, 3, "users", 4, "a/", true, {{5, {dot(n0, 1)}}, {6, {}}}};
  const Result<ChangesOrder> read = decode<ChangesOrder>(encode(order));
  REQUIRE(read.has_value());
  CHECK(read->epoch == 9);
  CHECK(read->arc_count == 256);
  CHECK(read->n == 3);
  CHECK(read->bucket == "users");
  CHECK(read->generation == 4);
  CHECK(read->prefix == "a/");
  CHECK(read->clocks_only);
  REQUIRE(read->arcs.size() == 2);
  CHECK(read->arcs[0].arc == 5);
  CHECK(read->arcs[0].told == DotSet{dot(n0, 1)});
}

TEST_CASE("answers about changes arrive as they were sent") {
  const Result<Activity> activity =
      decode_reply<ActivityOrder>(encode_reply<ActivityOrder>(Activity{7, 99, {1, 2}}));
  REQUIRE(activity.has_value());
  CHECK(activity->run == 7);
  CHECK(activity->last == 99);
  CHECK(activity->arcs == std::vector<ring::Arc>{1, 2});

  ArcNews arc;
  arc.arc = 5;
  arc.more = true;
  arc.seen = {dot(n0, 1), dot(n0, 2)};
  arc.others = {dot(n0, 2)};
  arc.keys.push_back({"key", {dot(n0, 1)}});
  const Result<std::vector<ArcNews>> news =
      decode_reply<ChangesOrder>(encode_reply<ChangesOrder>(std::vector{arc}));
  REQUIRE(news.has_value());
  REQUIRE(news->size() == 1);
  CHECK(news->front().arc == 5);
  CHECK(news->front().more);
  CHECK(news->front().seen == arc.seen);
  CHECK(news->front().others == arc.others);
  CHECK(news->front().keys.at(0).data_key == "key");
  CHECK(news->front().keys.at(0).dots == DotSet{dot(n0, 1)});

  const auto refused = decode_reply<ChangesOrder>(
      encode_reply<ChangesOrder>(Error{ErrorCode::stale_epoch, "older"}));
  CHECK(refused.error().code == ErrorCode::stale_epoch);
}

TEST_CASE("what was cut off is no answer") {
  ArcNews arc;
  arc.keys.push_back({"key", {dot(n0, 1)}});
  const Message whole = encode_reply<ChangesOrder>(std::vector{arc});
  const std::string bytes(whole.attachment.front().view());
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    Message cut = whole;
    cut.attachment = {SharedBytes(bytes.substr(0, size))};
    CHECK_FALSE(decode_reply<ChangesOrder>(cut).has_value());
  }
}

}  // namespace feed_messages_test
