#include "tests/consistency/rotating_index.hpp"

#include <chrono>

namespace ouro::consistency {

Task<bool> RotatingIndex::advance() {
  if (state_ == State::absent) return create();
  return state_ == State::dropping ? drop() : poll();
}

Task<bool> RotatingIndex::rotate() {
  if (state_ == State::ready && client_.random().one_in(20)) state_ = State::dropping;
  return advance();
}

Task<void> RotatingIndex::make_ready() {
  if (state_ == State::ready) state_ = State::building;  // a recovery builds it again
  const Duration end = client_.recovery_deadline();
  while (state_ != State::ready && client_.transport().elapsed() < end) {
    co_await advance();
    co_await client_.transport().delay(std::chrono::milliseconds(100));
  }
  client_.expect(state_ == State::ready, "an index becomes ready", last_status_);
}

Task<bool> RotatingIndex::create() {
  const RestResponse response =
      co_await client_.send(client_.request("PUT", "indexes", path(), definition_.dump()));
  if (!client_.has_status(response, {200, 201})) co_return false;
  state_ = State::building;
  co_return true;
}

Task<bool> RotatingIndex::poll() {
  const RestResponse response = co_await client_.send(client_.request("GET", "indexes", path()));
  last_status_ = response.body;
  // A node may not know of the index yet.
  if (!client_.has_status(response, {200, 404}) || response.status == 404) co_return false;
  const Json status = Json::parse(response.body);
  if (status.at("state") == "ready") state_ = State::ready;
  if (status.at("state") != "failed") co_return true;
  const Json& duplicates = status.at("duplicates");
  client_.expect(definition_.contains("unique") && duplicates.at(0) != duplicates.at(1) &&
                     (state_ == State::building || client_.facts().lost_writes),
                 "only the build of a unique index fails", response.body);
  state_ = State::dropping;
  const std::string key = duplicates.at(0);
  co_await client_.send(client_.request("DELETE", "kv", "/" + key));
  co_return true;
}

Task<bool> RotatingIndex::drop() {
  const RestResponse response = co_await client_.send(client_.request("DELETE", "indexes", path()));
  if (!client_.has_status(response, {204, 404})) co_return false;
  ++generation_;
  state_ = State::absent;
  co_return true;
}

std::string error_code_of(const RestResponse& response) {
  return response.status < 400 ? "" : Json::parse(response.body).value("code", "");
}

}  // namespace ouro::consistency
