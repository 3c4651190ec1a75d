#include "tests/consistency/feed_mirror.hpp"

#include "runtime/url.hpp"

#include <algorithm>

namespace ouro::consistency {

Task<bool> FeedMirror::poll() {
  RestRequest request = client_.request("GET", "watch",
                                        "?feed=longpoll&values=1&marks=1&prefix=" + prefix_ +
                                            "&since=" + percent_encode(copy_.cursor, false));
  polling_ = true;
  const RestResponse response = co_await client_.send(std::move(request));
  polling_ = false;
  if (!client_.has_status(response, {200, 410})) co_return false;
  if (response.status == 410) {
    restart();  // after a full disk, a forced recovery or a clock reset
    co_return false;
  }
  const Json changes = Json::parse(response.body);
  for (const Json& event : changes.at("events")) take(event);
  copy_.cursor = changes.at("cursor").get<std::string>();
  co_return true;
}

Task<void> FeedMirror::verify(Values stored) {
  // A shard whose clock is ahead has stamps that the others reach only later.
  const auto is_exact = [&] { return copy_.listed && state_at("9999") == stored; };
  const Duration deadline = client_.recovery_deadline();
  while (!is_exact() && client_.transport().elapsed() < deadline) co_await poll();
  client_.expect(is_exact(), "a mirror becomes exact", copy_.cursor);
}

void FeedMirror::take(const Json& event) {
  if (event.at("event") == "resolved") return resolve(event.at("time"));
  if (event.at("event") == "listed")
    return client_.expect(!std::exchange(copy_.listed, true), "a copy ends once", copy_.cursor);
  const std::string key = event.at("key"), etag = event.at("etag"), value = event.at("value");
  client_.expect(std::exchange(copy_.etags[key], etag) < etag, "a mirror never goes back",
                 event.dump());
  if (!copy_.listed) {
    copy_.base[key] = value;
    return;
  }
  const std::string time = event.at("time");
  client_.expect(time > copy_.resolved, "no change follows its resolved stamp", event.dump());
  copy_.puts.push_back({time, key, value});
}

void FeedMirror::resolve(const std::string& time) {
  client_.expect(copy_.listed && time > copy_.resolved, "resolved stamps ascend after the copy",
                 time);
  if (copy_.first_resolved.empty()) copy_.first_resolved = time;
  copy_.resolved = time;
  audit_(state_at(time), "a mirror at the resolved stamp " + time);
  if (copy_.puts.empty()) return;
  const Put& any = copy_.puts[client_.random().below(copy_.puts.size())];
  const std::string earlier = std::min(std::max(any.time, copy_.first_resolved), time);
  audit_(state_at(earlier), "a mirror at the earlier stamp " + earlier);
}

Values FeedMirror::state_at(const std::string& time) const {
  Values state = copy_.base;
  for (const Put& put : copy_.puts)
    if (put.time <= time) state[put.key] = put.value;
  return state;
}

}  // namespace ouro::consistency
