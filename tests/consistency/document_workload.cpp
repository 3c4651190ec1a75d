// Patches, adds and compares on the fields of ten JSON objects, which reverse scans audit.
//
// Each object has a balance, a lock with a count of its holders, and a field that says whether its
// latest renewal made it permanent. Patches also add fields that no other write names. Writes of
// one field must lose none of the others.
#include "runtime/url.hpp"
#include "tests/consistency/rest_client.hpp"

#include <set>

namespace ouro::consistency {
namespace {

class DocumentWorkload final : public Workload {
 public:
  explicit DocumentWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    const Json initial{
        {"money", {{"balance", opening_balance}}}, {"lock", "free"}, {"permanent", true}};
    Json body;
    body["compare"][0] = {{"key", document(0)}, {"exists", false}};
    for (std::uint64_t i = 0; i < documents; ++i)
      body["then"].push_back({{"op", "put"}, {"key", document(i)}, {"value", initial.dump()}});
    const RestResponse response = co_await client_.send_until_answered(client_.transaction(body));
    client_.has_status(response, {200});
  }

  Task<bool> step(unsigned) override {
    const std::uint64_t choice = client_.random().below(12);
    if (choice < 3) return transfer();
    if (choice < 5) return toggle_lock();
    if (choice < 8) return add_mark(choice == 7);
    return choice < 10 ? change_user() : scan_in_reverse(choice == 11);
  }

  Task<void> verify() override {
    const Values stored = co_await client_.final_snapshot("doc/");
    std::int64_t total = 0;
    for (const auto& [key, text] : stored) total += audit(key, Json::parse(text), marks_);
    check_total(total);
  }

 private:
  using Marks = std::map<std::string, std::set<std::string>>;  // by key
  static constexpr std::uint64_t documents = 10;
  static constexpr std::int64_t opening_balance = 20;
  static constexpr const char* balance = "money.balance";

  static std::string document(std::uint64_t number) { return "doc/" + std::to_string(number); }
  std::string some_document() { return document(client_.random().below(documents)); }

  static Json add_op(const std::string& key, const char* field, std::int64_t by) {
    return {{"op", "add"}, {"key", key}, {"field", field}, {"by", by}};
  }

  /// `marks` were acknowledged before the read was sent. Returns the balance.
  std::int64_t audit(const std::string& key, const Json& value, const Marks& marks) {
    const std::string shown = key + " is " + value.dump();
    const auto money = value.at("money").at("balance").get<std::int64_t>();
    client_.expect(money >= 0 && value.value("holders", 0) == (value.at("lock") == "held" ? 1 : 0),
                   "a compare of a field excludes other transactions", shown);
    if (const auto acknowledged = marks.find(key); acknowledged != marks.end())
      for (const std::string& mark : acknowledged->second)
        client_.expect(value.contains(mark), "an acknowledged patch stays",
                       std::string(mark).append(" in ").append(shown));
    for (const std::string& mark : rejected_[key])
      client_.expect(!value.contains(mark), "a rejected patch has no effect", shown);
    return money;
  }

  void check_total(std::int64_t total) {
    client_.expect(total == opening_balance * static_cast<std::int64_t>(documents),
                   "adds to fields keep the total", std::to_string(total));
  }

  Task<bool> run(Json body) {
    const RestResponse response = co_await client_.send_idempotent(client_.transaction(body));
    co_return client_.has_status(response, {200});
  }

  Task<bool> transfer() {
    const std::string from = some_document(), to = some_document();
    const auto amount = static_cast<std::int64_t>(1 + client_.random().below(15));
    Json body;
    body["compare"][0] = {{"key", from}, {"field", balance}, {"op", ">="}, {"number", amount}};
    body["then"][0] = add_op(from, balance, -amount);
    body["then"][1] = add_op(to, balance, amount);
    // The same transfer in decimals, whose fractions no double holds.
    if (client_.random().one_in(2)) {
      const std::string less = std::to_string(amount - 1) + ".9";
      body["compare"][0] = {{"key", from}, {"field", balance}, {"op", ">"}, {"decimal", less}};
      body["then"][1].update(Json{{"by", less}, {"decimal", true}});
      body["then"].push_back(Json(body["then"][1]));
      body["then"][2]["by"] = "0.1";
    }
    return run(std::move(body));
  }

  Task<bool> toggle_lock() {
    const std::string key = some_document();
    Json body;
    body["compare"][0] = {{"key", key}, {"field", "lock"}, {"value", "free"}};
    body["then"][0] = {{"op", "patch"}, {"key", key}, {"value", R"({"lock":"held"})"}};
    body["then"][1] = add_op(key, "holders", 1);
    body["else"][0] = {{"op", "patch"}, {"key", key}, {"value", R"({"lock":"free"})"}};
    body["else"][1] = add_op(key, "holders", -1);
    return run(std::move(body));
  }

  /// Every patch has a TTL, which only a renewal may apply. No run lasts as long.
  Task<bool> add_mark(bool renews) {
    const std::string key = some_document(), mark = "m" + std::to_string(client_.unique());
    const bool permanent = client_.random().one_in(2);
    Json patch{{mark, 1}};
    if (renews) patch["permanent"] = permanent;
    RestRequest request =
        client_.request("PATCH", "kv", "/" + key + (renews ? "?renew=true" : ""), patch.dump());
    request.fields.emplace_back("Ouro-TTL", permanent ? "0" : "3000000000");
    const RestResponse response = co_await client_.send(std::move(request));
    if (response.outcome == Outcome::rejected) rejected_[key].insert(mark);
    if (!client_.has_status(response, {204})) co_return false;
    marks_[key].insert(mark);
    co_return true;
  }

  /// Creates, deletes, patches or reads a key that must never be without its name.
  Task<bool> change_user() {
    const std::vector<RestRequest> requests{
        client_.request("PUT", "kv", "/user", R"({"name":1})"),
        client_.request("DELETE", "kv", "/user"),
        client_.request("PATCH", "kv", "/user", R"({"seen":1})")};
    RestRequest request = requests.at(client_.random().below(requests.size()));
    if (request.method == "PATCH") request.fields.emplace_back("If-Match", "*");
    const RestResponse written = co_await client_.send(std::move(request));
    if (!client_.has_status(written, {201, 204, 404, 412})) co_return false;
    const RestResponse read = co_await client_.send(client_.request("GET", "kv", "/user"));
    if (client_.has_status(read, {200, 404}))
      client_.expect(read.status == 404 || Json::parse(read.body).contains("name"),
                     "a conditional patch creates no key", read.body);
    co_return true;
  }

  Task<bool> scan_in_reverse(bool snapshot) {
    const Marks marks = marks_;
    const std::string first =
        "?reverse=1&values=1&prefix=doc/&limit=" + std::to_string(2 + client_.random().below(6)) +
        (snapshot ? "&snapshot=1" : "");
    std::string keys, expected;
    std::int64_t total = 0;
    for (std::string query = first; !query.empty();) {
      const RestResponse response = co_await client_.send(client_.request("GET", "kv", query));
      if (!client_.has_status(response, {200, 410}) || response.status == 410) co_return false;
      const Json page = Json::parse(response.body);
      for (const Json& item : page.at("items")) {
        const auto key = item.at("key").get<std::string>();
        const Json value = Json::parse(item.at("value").get<std::string>());
        keys += key;
        total += audit(key, value, marks);
        client_.expect(item.contains("expires") != value.at("permanent").get<bool>(),
                       "only a renewal changes the expiry", item.dump());
      }
      query.clear();
      if (page.at("more").get<bool>())
        query = first + "&cursor=" + percent_encode(page.at("cursor").get<std::string>(), false);
    }
    for (std::uint64_t i = documents; i-- > 0;) expected += document(i);
    client_.expect(keys == expected, "a reverse scan descends and omits no key", keys);
    if (snapshot) check_total(total);
    co_return true;
  }

  RestClient& client_;
  Marks marks_;     // the fields of acknowledged patches
  Marks rejected_;  // those of patches that were certainly not applied
};

}  // namespace

std::unique_ptr<Workload> make_document_workload(RestClient& client) {
  return std::make_unique<DocumentWorkload>(client);
}

}  // namespace ouro::consistency
