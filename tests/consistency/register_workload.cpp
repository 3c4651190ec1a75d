// Reads, writes, deletes and both kinds of compare-and-set on a few keys. The history of each key
// must be linearizable, and its ETags must rise.
#include "tests/consistency/linearizability.hpp"
#include "tests/consistency/rest_client.hpp"

#include <algorithm>
#include <deque>

namespace ouro::consistency {
namespace {

class RegisterWorkload final : public Workload {
 public:
  explicit RegisterWorkload(RestClient& client) : client_(client) {}

  Task<bool> step(unsigned) override {
    constexpr std::size_t active_keys = 3, steps_per_key = 200;
    const std::size_t first = steps_++ / (active_keys * steps_per_key) * active_keys;
    while (keys_.size() < first + active_keys)
      keys_.push_back({"register/" + std::to_string(keys_.size())});
    Key& key = keys_[first + client_.random().below(active_keys)];
    const std::uint64_t choice = client_.random().below(10);
    if (choice < 4) return read(key);
    if (choice < 8) return put(key, choice >= 6);
    return choice == 8 ? swap_in_transaction(key) : remove(key);
  }

  Task<void> verify() override {
    for (Key& key : keys_) {
      const RestResponse last = co_await client_.send_until_answered(request("GET", key));
      note_read(key, last);
      if (const auto violation = linearizability_violation(key.history))
        client_.report(key.name + ": " + *violation);
    }
  }

 private:
  using Kind = RegisterOperation::Kind;
  struct Key {
    std::string name;
    std::vector<RegisterOperation> history{};
    std::uint64_t value = 0;  // the last one that a client saw
    std::string etag{};       // of that value
    std::string highest_etag{};
  };

  RestRequest request(const char* method, const Key& key, std::string body = "") const {
    return client_.request(method, "kv", "/" + key.name, std::move(body));
  }

  Task<RestResponse> write(RestRequest request) {
    return client_.random().one_in(3) ? client_.send_idempotent(std::move(request))
                                      : client_.send(std::move(request));
  }

  static void note_version(Key& key, std::uint64_t value, const std::string& etag) {
    key.value = value;
    key.etag = etag;
    key.highest_etag = std::max(key.highest_etag, etag);
  }

  bool note_read(Key& key, const RestResponse& response) {
    if (!client_.has_status(response, {200, 404})) return false;
    const std::uint64_t value = response.status == 200 ? std::stoull(response.body) : 0;
    key.history.push_back({Kind::read, value, 0, response.interval});
    note_version(key, value, response.etag);
    return true;
  }

  Task<bool> read(Key& key) {
    const RestResponse response = co_await client_.send(request("GET", key));
    co_return note_read(key, response);
  }

  Task<bool> put(Key& key, bool conditional) {
    const std::uint64_t value = client_.unique(), expected = key.value;
    const std::string earlier_etag = key.highest_etag;
    RestRequest put = request("PUT", key, std::to_string(value));
    if (conditional && expected == 0) put.fields.emplace_back("If-None-Match", "*");
    if (conditional && expected != 0) put.fields.emplace_back("If-Match", '"' + key.etag + '"');
    const RestResponse response = co_await write(std::move(put));
    Kind kind = conditional ? Kind::swap : Kind::write;
    if (conditional && response.status == 412) kind = Kind::mismatch;
    key.history.push_back({kind, value, expected, response.interval, response.outcome});
    if (kind == Kind::mismatch) co_return true;
    if (!client_.has_status(response, {201, 204})) co_return false;
    if (response.etag <= earlier_etag)
      client_.report(key.name + ": the ETag " + response.etag + " follows " + earlier_etag);
    note_version(key, value, response.etag);
    co_return true;
  }

  Task<bool> swap_in_transaction(Key& key) {
    const std::uint64_t value = client_.unique(), expected = key.value;
    Json body;
    body["compare"][0] = expected == 0
                             ? Json{{"key", key.name}, {"exists", false}}
                             : Json{{"key", key.name}, {"value", std::to_string(expected)}};
    body["then"][0] = {{"op", "put"}, {"key", key.name}, {"value", std::to_string(value)}};
    body["else"][0] = {{"op", "get"}, {"key", key.name}};
    const RestResponse response = co_await write(client_.transaction(body));
    key.history.push_back({Kind::swap, value, expected, response.interval, response.outcome});
    if (!client_.has_status(response, {200})) co_return false;
    const Json result = Json::parse(response.body);
    if (result.at("succeeded").get<bool>()) co_return true;
    const std::uint64_t seen = std::stoull(result.at("results").at(0).value("value", "0"));
    key.history.back() = {Kind::read, seen, 0, response.interval};
    if (seen == expected) client_.report(key.name + ": a true compare failed: " + response.body);
    co_return true;
  }

  Task<bool> remove(Key& key) {
    const RestResponse response = co_await write(request("DELETE", key));
    const Kind kind = response.status == 404 ? Kind::read : Kind::write;
    key.history.push_back({kind, 0, 0, response.interval, response.outcome});
    co_return client_.has_status(response, {204, 404});
  }

  RestClient& client_;
  std::deque<Key> keys_;
  std::size_t steps_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_register_workload(RestClient& client) {
  return std::make_unique<RegisterWorkload>(client);
}

}  // namespace ouro::consistency
