// Transactions over ranges whose keys are never named twice, so only the ranges make them conflict.
//
// A seat is taken if a compare counts fewer than two, or if the range still has the ETag of a read
// that showed fewer; a phantom would overbook. Pairs of keys are inserted blindly and deleted by
// range; a phantom would split a pair, or let one survive a later delete.
#include "tests/consistency/rest_client.hpp"

#include <algorithm>
#include <set>

namespace ouro::consistency {
namespace {

class RangeWorkload final : public Workload {
 public:
  explicit RangeWorkload(RestClient& client) : client_(client) {}

  Task<bool> step(unsigned) override {
    const std::uint64_t choice = client_.random().below(10);
    if (choice < 3) return take_seat_by_count();
    if (choice < 5) return take_seat_by_etag();
    if (choice == 5) return clear_seats();
    return choice < 8 ? insert_pair() : read_pairs(choice == 9);
  }

  Task<void> verify() override {
    const Values seats = co_await client_.final_snapshot("seat/");
    check_seats(seats.size());
    const Values stored = co_await client_.final_snapshot("pair/");
    Keys keys;
    for (const auto& [key, value] : stored) keys.insert(key);
    check_pairs(keys, deleted_);
    if (deletes_in_doubt_ == 0) check_complete(keys, inserted_);
  }

 private:
  using Keys = std::set<std::string>;
  static constexpr std::size_t seat_count = 2;

  /// The same keys, in either notation.
  Json range(const std::string& name, Json fields) {
    if (client_.random().one_in(2)) {
      fields["prefix"] = name + "/";
    } else {
      fields["start"] = name + "/";
      fields["end"] = name + "0";
    }
    return fields;
  }
  Json range_op(const char* op, const std::string& name) { return range(name, {{"op", op}}); }

  Json new_seat() {
    return {{"op", "put"}, {"key", "seat/" + std::to_string(client_.unique())}, {"value", "x"}};
  }

  static Keys keys_in(const Json& result) {
    Keys keys;
    for (const Json& item : result.at("items")) keys.insert(item.at("key").get<std::string>());
    return keys;
  }

  /// Null unless it was acknowledged.
  Task<Json> run(Json body) {
    const RestResponse response = co_await client_.send(client_.transaction(body));
    if (!client_.has_status(response, {200})) co_return Json();
    co_return Json::parse(response.body);
  }

  void check_seats(std::size_t taken) {
    client_.expect(taken <= seat_count, "a range admits no phantom",
                   std::to_string(taken) + " seats are taken");
  }

  /// `deleted` was acknowledged before the read was sent.
  void check_pairs(const Keys& keys, const Keys& deleted) {
    const auto has_partner = [&keys](std::string key) {
      key.back() = key.back() == 'a' ? 'b' : 'a';
      return keys.contains(key);
    };
    client_.expect(std::ranges::all_of(keys, has_partner), "a range splits no transaction",
                   Json(keys).dump());
    const auto is_deleted = [&deleted](const std::string& key) { return deleted.contains(key); };
    client_.expect(std::ranges::none_of(keys, is_deleted), "a range delete leaves no key",
                   Json(keys).dump());
  }

  /// Requires that the outcome of every delete is known.
  void check_complete(const Keys& keys, const Keys& inserted) {
    const auto missing = std::ranges::find_if(inserted, [&](const std::string& key) {
      return !keys.contains(key) && !found_.contains(key);
    });
    client_.expect(missing == inserted.end(), "a range omits no key",
                   missing == inserted.end() ? "" : *missing);
  }

  Task<bool> take_seat_by_count() {
    Json body;
    body["compare"][0] = range("seat", {{"op", "<"}, {"count", seat_count}});
    body["then"][0] = new_seat();
    body["else"][0] = range_op("get", "seat");
    const Json result = co_await run(std::move(body));
    if (result.is_null()) co_return false;
    if (!result.at("succeeded").get<bool>()) check_seats(result.at("results").at(0).at("count"));
    co_return true;
  }

  Task<bool> take_seat_by_etag() {
    Json body;
    body["then"][0] = range_op("get", "seat");
    const Json read = co_await run(body);
    if (read.is_null()) co_return false;
    const Json& seats = read.at("results").at(0);
    check_seats(seats.at("count"));
    if (seats.at("count") >= seat_count) co_return true;
    body["compare"][0] = range("seat", {{"etag", seats.at("etag")}});
    body["then"][1] = new_seat();
    const Json result = co_await run(std::move(body));
    if (result.is_null()) co_return false;
    if (result.at("succeeded").get<bool>())
      client_.expect(result.at("results").at(0) == seats, "the ETag of a range names its keys",
                     seats.dump() + " became " + result.dump());
    co_return true;
  }

  Task<bool> clear_seats() {
    Json body;
    body["then"][0] = range_op("delete", "seat");
    const Json result = co_await run(std::move(body));
    if (!result.is_null()) check_seats(result.at("results").at(0).at("count"));
    co_return !result.is_null();
  }

  Task<bool> insert_pair() {
    const std::string pair = "pair/" + std::to_string(client_.unique());
    const Keys keys{pair + "a", pair + "b"};
    Json body;
    for (const std::string& key : keys)
      body["then"].push_back({{"op", "put"}, {"key", key}, {"value", "x"}});
    const Json result = co_await run(std::move(body));
    if (!result.is_null()) inserted_.insert(keys.begin(), keys.end());
    co_return !result.is_null();
  }

  Task<bool> read_pairs(bool deletes) {
    const Keys inserted = inserted_, deleted = deleted_;
    Json body;
    body["then"][0] = range("pair", {{"op", "get"}, {"keys_only", true}});
    if (deletes) body["then"][1] = range_op("delete", "pair");
    if (deletes) ++deletes_in_doubt_;
    const RestResponse response = co_await client_.send_idempotent(client_.transaction(body));
    if (deletes && response.outcome != Outcome::unknown) --deletes_in_doubt_;
    if (!client_.has_status(response, {200})) co_return false;
    const Json results = Json::parse(response.body).at("results");
    const Keys keys = keys_in(results.at(0));
    check_pairs(keys, deleted);
    if (deletes_in_doubt_ == 0) check_complete(keys, inserted);
    if (!deletes) co_return true;
    client_.expect(results.at(1).at("count") == keys.size(), "a range delete counts its keys",
                   response.body);
    for (const std::string& key : keys)
      client_.expect(found_.insert(key).second, "no two range deletes find the same key", key);
    deleted_.insert(keys.begin(), keys.end());
    deleted_.insert(inserted.begin(), inserted.end());
    co_return true;
  }

  RestClient& client_;
  Keys inserted_;  // the keys of acknowledged pairs
  Keys found_;     // by acknowledged deletes
  Keys deleted_;   // those, and the keys that were inserted before such a delete was sent
  unsigned deletes_in_doubt_ = 0;  // running, or with an unknown outcome
};

}  // namespace

std::unique_ptr<Workload> make_range_workload(RestClient& client) {
  return std::make_unique<RangeWorkload>(client);
}

}  // namespace ouro::consistency
