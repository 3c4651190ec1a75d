// Accounts compete for a few addresses under a unique index, which is built and dropped meanwhile.
// While it is ready, no snapshot may show an address twice. An address that only one client knows
// must be refused exactly while another key has it.
#include "tests/consistency/rotating_index.hpp"

#include <chrono>
#include <set>

namespace ouro::consistency {
namespace {

class UniqueWorkload final : public Workload {
 public:
  explicit UniqueWorkload(RestClient& client)
      : client_(client),
        index_(client, "by-email",
               {{"fields", Json::array({"email"})}, {"prefix", "member/"}, {"unique", true}}) {}

  Task<void> prepare() override {
    if (client_.random().one_in(2)) co_await index_.make_ready();
  }

  Task<bool> step(unsigned client) override {
    if (client == 0 && client_.random().one_in(2)) return index_.rotate();
    const std::uint64_t choice = client_.random().below(10);
    if (choice < 2) return audit();
    return choice < 4 && index_.ready() != 0 ? hand_over() : compete();
  }

  Task<void> settle() override { return client_.await_expiry("member/"); }

  Task<void> verify() override {
    co_await index_.make_ready();
    const Values members = co_await client_.final_snapshot("member/");
    check_distinct(members);
    for (const auto& [key, value] : members) {
      Json body;
      body["compare"][0] = {{"key", key}, {"value", value}};  // it may expire
      body["then"][0] = put("member/intruder", value);
      const RestResponse response = co_await client_.send_until_answered(client_.transaction(body));
      client_.expect(
          is_violation(response) ||
              (response.status == 200 && Json::parse(response.body).at("succeeded") == false),
          "every stored value is claimed", key + ": " + response.body);
    }
    Json nested;
    nested["then"][0] = put("member/intruder", R"({"email":{"at":"home"}})");
    const RestResponse refusal = co_await client_.send_until_answered(client_.transaction(nested));
    client_.expect(refusal.status == 409 && error_code_of(refusal) == "not_a_document",
                   "a value that cannot be checked is refused", refusal.body);
  }

 private:
  static constexpr unsigned contenders = 6;

  static std::string account(const std::string& email) { return Json{{"email", email}}.dump(); }
  static Json put(const std::string& key, const std::string& value) {
    return {{"op", "put"}, {"key", key}, {"value", value}};
  }
  static Json removal(const std::string& key) { return {{"op", "delete"}, {"key", key}}; }
  static bool is_violation(const RestResponse& response) {
    return response.status == 409 && error_code_of(response) == "unique_violation";
  }

  template <class... Operation>
  Task<RestResponse> run(const Operation&... operations) {
    Json body;
    (body["then"].push_back(operations), ...);
    return client_.send_idempotent(client_.transaction(body));
  }

  void check_distinct(const Values& members) {
    std::set<std::string> values;
    for (const auto& [key, value] : members) values.insert(value);
    client_.expect(values.size() == members.size(), "no two keys have a unique value",
                   Json(members).dump());
  }

  Task<bool> audit() {
    const unsigned ready = index_.ready();
    const std::optional<Values> members = co_await client_.snapshot("member/");
    if (members && index_.ready_since(ready)) check_distinct(*members);
    co_return members.has_value();
  }

  Task<bool> compete() {
    Random& random = client_.random();
    // More addresses give a build the chance to succeed.
    const std::uint64_t addresses = index_.ready() != 0 ? 5 : 25;
    const std::uint64_t first = random.below(contenders), count = 1 + random.below(2);
    Json body;
    for (std::uint64_t number = first; number < first + count; ++number) {
      const std::string key = "member/" + std::to_string(number % contenders);
      Json operation = put(key, account("shared" + std::to_string(random.below(addresses))));
      if (random.one_in(6)) operation["ttl"] = 1;
      body["then"].push_back(random.one_in(4) ? removal(key) : operation);
    }
    const RestResponse response = co_await client_.send(client_.transaction(body));
    co_return is_violation(response) || client_.has_status(response, {200});
  }

  bool is_accepted(const RestResponse& response) {
    if (response.outcome != Outcome::applied) return false;
    client_.expect(response.status == 200, "a free value is accepted", response.body);
    return response.status == 200;
  }

  /// Passes an address from one new key to another. It ends at the first request that fails.
  Task<bool> hand_over() {
    const unsigned ready = index_.ready();
    const std::string name = "private" + std::to_string(client_.unique());
    const std::string owner = "member/" + name + "a", heir = "member/" + name + "b";
    const Json inherit = put(heir, account(name));
    RestResponse response = co_await run(put(owner, account(name)));
    if (!is_accepted(response)) co_return false;
    response = co_await run(inherit);
    if (response.outcome != Outcome::applied) co_return false;
    if (index_.ready_since(ready))
      client_.expect(is_violation(response), "a taken value is refused",
                     name + ": " + response.body);
    const Json release =
        client_.random().one_in(2) ? removal(owner) : put(owner, account(name + "-new"));
    if (client_.random().one_in(2)) {
      response = co_await run(inherit, release);
    } else {
      response = co_await run(release);
      if (is_accepted(response)) response = co_await run(inherit);
    }
    if (!is_accepted(response)) co_return false;
    response = co_await run(removal(owner), removal(heir));
    co_return is_accepted(response);
  }

  RestClient& client_;
  RotatingIndex index_;
};

}  // namespace

std::unique_ptr<Workload> make_unique_workload(RestClient& client) {
  return std::make_unique<UniqueWorkload>(client);
}

}  // namespace ouro::consistency
