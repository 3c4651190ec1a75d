// Keys that are written once, before the bucket grows. Wherever they move, they keep their ETags
// and values, a slow scan lists each once, and a repeated write gets its first response.
#include "runtime/url.hpp"
#include "tests/consistency/rest_client.hpp"

namespace ouro::consistency {
namespace {

class ResidentWorkload final : public Workload {
 public:
  ResidentWorkload(RestClient& client, std::size_t value_bytes)
      : client_(client), value_bytes_(value_bytes) {}

  Task<void> prepare() override {
    for (unsigned write = 0; write < writes; ++write) {
      const RestResponse response = co_await client_.send_until_answered(write_request(write));
      responses_.push_back(response.body);
      if (!client_.has_status(response, {200})) continue;
      const Json results = Json::parse(response.body).at("results");
      for (unsigned index = 0; index < keys_per_write; ++index)
        etags_[key_of(write * keys_per_write + index)] = results.at(index).at("etag");
    }
    written_ = client_.transport().elapsed();
  }

  Task<bool> step(unsigned client) override {
    const std::uint64_t choice = client_.random().below(4);
    if (choice == 0) return read(key_of(client_.random().below(keys)));
    if (choice == 1) return repeat(client_.random().below(writes));
    return continue_scan(scans_[client]);
  }

  Task<void> verify() override {
    const Values stored = co_await client_.final_snapshot("resident/");
    client_.expect(stored.size() == keys, "a split loses no key", std::to_string(stored.size()));
    for (const auto& [key, etag] : etags_) {
      const RestResponse response =
          co_await client_.send_until_answered(client_.request("GET", "kv", "/" + key));
      check_read(key, response);
    }
  }

 private:
  static constexpr unsigned writes = 12, keys_per_write = 3, keys = writes * keys_per_write;

  struct Scan {
    std::string query, cursor;
    Values etags;
    std::size_t items = 0;
  };

  static std::string key_of(std::uint64_t number) { return "resident/" + std::to_string(number); }
  std::string value_of(const std::string& key) const {
    return key + std::string(value_bytes_, '.');
  }

  RestRequest write_request(std::uint64_t write) const {
    Json body;
    for (unsigned index = 0; index < keys_per_write; ++index) {
      const std::string key = key_of(write * keys_per_write + index);
      body["then"].push_back({{"op", "put"}, {"key", key}, {"value", value_of(key)}});
    }
    RestRequest request = client_.transaction(body);
    request.fields.emplace_back("Idempotency-Key", "resident-" + std::to_string(write));
    return request;
  }

  void check_read(const std::string& key, const RestResponse& response) {
    client_.expect(response.etag == etags_[key] && response.body == value_of(key),
                   "a split keeps ETags and values",
                   key + ": " + std::to_string(response.status) + " " + response.etag);
  }

  Task<bool> read(std::string key) {
    const RestResponse response = co_await client_.send(client_.request("GET", "kv", "/" + key));
    if (response.outcome == Outcome::applied) check_read(key, response);
    co_return response.outcome == Outcome::applied;
  }

  Task<bool> repeat(std::uint64_t write) {
    constexpr Duration receipts_last = std::chrono::minutes(4);
    if (client_.transport().elapsed() > written_ + receipts_last) co_return false;
    const RestResponse response = co_await client_.send(write_request(write));
    if (!client_.has_status(response, {200})) co_return false;
    client_.expect(response.body == responses_.at(write), "a split keeps receipts",
                   responses_.at(write) + " became " + response.body);
    co_return true;
  }

  /// One page in a step, so that splits fall between the pages.
  Task<bool> continue_scan(Scan& scan) {
    if (scan.query.empty()) {
      scan.query = "?prefix=resident/&limit=7";
      if (client_.random().one_in(2)) scan.query += "&snapshot=1";
      if (client_.random().one_in(3)) scan.query += "&reverse=1";
    }
    const RestResponse response =
        co_await client_.send(client_.request("GET", "kv", scan.query + scan.cursor));
    if (response.status == 410 && scan.query.contains("snapshot")) {
      scan = {};  // an election has ended its pin
      co_return false;
    }
    if (!client_.has_status(response, {200})) co_return false;
    const Json page = Json::parse(response.body);
    for (const Json& item : page.at("items")) scan.etags.emplace(item.at("key"), item.at("etag"));
    scan.items += page.at("items").size();
    if (page.at("more").get<bool>()) {
      scan.cursor = "&cursor=" + percent_encode(page.at("cursor").get<std::string>(), false);
      co_return true;
    }
    client_.expect(scan.etags == etags_ && scan.items == keys,
                   "a scan across splits lists each key once",
                   scan.query + " had " + std::to_string(scan.items) + " items");
    scan = {};
    co_return true;
  }

  RestClient& client_;
  const std::size_t value_bytes_;
  std::vector<std::string> responses_;
  Values etags_;
  Duration written_{};
  std::map<unsigned, Scan> scans_;
};

}  // namespace

std::unique_ptr<Workload> make_resident_workload(RestClient& client, std::size_t value_bytes) {
  return std::make_unique<ResidentWorkload>(client, value_bytes);
}

}  // namespace ouro::consistency
