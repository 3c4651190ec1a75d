// Conditional transfers between ten accounts. Every read of all accounts, by a transaction, a
// snapshot list, a backup or a mirror, must show the same total and no overdraft. Transfers are
// retried with idempotency keys, and a counter per client shows that none is applied twice.
#include "runtime/backup_records.hpp"
#include "runtime/url.hpp"
#include "tests/consistency/feed_mirror.hpp"
#include "tests/consistency/rest_client.hpp"

#include <utility>

namespace ouro::consistency {
namespace {

class BankWorkload final : public Workload {
 public:
  explicit BankWorkload(RestClient& client)
      : client_(client),
        mirror_(client, "account/", [this](const Values& balances, const std::string& reader) {
          audit(balances, reader);
        }) {}

  Task<void> prepare() override {
    Json body;
    body["compare"][0] = {{"key", account(0)}, {"exists", false}};
    for (std::uint64_t i = 0; i < accounts; ++i)
      body["then"].push_back(
          {{"op", "put"}, {"key", account(i)}, {"value", std::to_string(opening_balance)}});
    const RestResponse response = co_await client_.send_until_answered(client_.transaction(body));
    client_.has_status(response, {200});
  }

  Task<bool> step(unsigned client) override {
    const std::uint64_t choice = client_.random().below(7);
    if (choice == 6 && has_stamps() && !mirror_.is_polling()) {
      if (client_.random().one_in(20)) mirror_.restart();
      return mirror_.poll();
    }
    if (choice == 5 && !std::exchange(backup_.reading, true)) return read_backup_page();
    if (choice == 0) return audit_by_transaction();
    return choice == 1 ? audit_by_snapshot() : transfer("transfers/" + std::to_string(client));
  }

  Task<void> verify() override {
    const Values balances = co_await client_.final_snapshot("account/");
    audit(balances, "the final snapshot");
    if (has_stamps()) co_await mirror_.verify(balances);
    const Values counters = co_await client_.final_snapshot("transfers/");
    for (const auto& [name, count] : transfers_) {
      const std::int64_t stored = counters.contains(name) ? std::stoll(counters.at(name)) : 0;
      if (stored >= count.applied && stored <= count.applied + count.unknown) continue;
      const Json facts{{name, stored}, {"applied", count.applied}, {"unknown", count.unknown}};
      client_.report("bank: transfers were lost or repeated: " + facts.dump());
    }
  }

 private:
  static constexpr std::uint64_t accounts = 10;
  static constexpr std::int64_t opening_balance = 20;
  struct Count {
    std::int64_t applied = 0, unknown = 0;
  };

  struct Backup {
    std::string cursor{};
    Values balances{};
    bool reading = false;
  };

  static std::string account(std::uint64_t number) { return "account/" + std::to_string(number); }

  bool has_stamps() { return client_.facts().created_with_watch; }

  void audit(const Values& balances, const std::string& reader) {
    std::int64_t excess = 0;
    bool overdrawn = false;
    for (const auto& [name, balance] : balances) {
      excess += std::stoll(balance) - opening_balance;
      overdrawn = overdrawn || std::stoll(balance) < 0;
    }
    if (excess != 0 || overdrawn || balances.size() != accounts)
      client_.report("bank: " + reader + " shows " + Json(balances).dump());
  }

  Task<bool> audit_by_transaction() {
    Json body;
    for (std::uint64_t i = 0; i < accounts; ++i)
      body["then"].push_back({{"op", "get"}, {"key", account(i)}});
    const RestResponse response = co_await client_.send(client_.transaction(body));
    if (!client_.has_status(response, {200})) co_return false;
    const Json results = Json::parse(response.body).at("results");
    Values balances;
    for (std::uint64_t i = 0; i < accounts; ++i)
      balances[account(i)] = results.at(i).value("value", "-1");
    audit(balances, "a transaction");
    co_return true;
  }

  Task<bool> audit_by_snapshot() {
    const std::optional<Values> balances = co_await client_.snapshot("account/");
    if (balances) audit(*balances, "a snapshot list");
    co_return balances.has_value();
  }

  /// One page per step, so that transfers and faults happen between the pages of the accounts.
  Task<bool> read_backup_page() {
    std::string target = "/v1/backup/records/" + client_.bucket();
    target += backup_.balances.size() < accounts ? "?limit=4" : "?limit=1000";
    if (!backup_.cursor.empty()) target += "&cursor=" + percent_encode(backup_.cursor, false);
    RestRequest request("GET", target);
    const RestResponse response = co_await client_.send(std::move(request));
    backup_.reading = false;
    if (response.status == 410) backup_ = Backup();
    if (!client_.has_status(response, {200, 410}) || response.status == 410) co_return false;
    const Result<RecordPage> page = decode_record_page(response.body);
    client_.expect(page.has_value(), "a page of a backup can be decoded", target);
    if (page) add_backup_page(*page);
    co_return true;
  }

  void add_backup_page(const RecordPage& page) {
    for (RecordIterator each(page.records); each.next();)
      if (const BackupRecord& record = each.record(); record.key.starts_with("account/"))
        backup_.balances.emplace(record.key, record.values.front().bytes);
    backup_.cursor = page.cursor;
    if (page.cursor.empty() || backup_.balances.size() == accounts)
      audit(backup_.balances, "a backup");
    if (page.cursor.empty()) backup_ = Backup();
  }

  Task<bool> transfer(std::string counter) {
    Random& random = client_.random();
    const std::string from = account(random.below(accounts));
    const std::string to = account(random.below(accounts));
    const auto amount = static_cast<std::int64_t>(1 + random.below(15));
    Json body;
    body["compare"][0] = {{"key", from}, {"op", ">="}, {"number", amount}};
    body["then"][0] = {{"op", "add"}, {"key", from}, {"by", -amount}};
    body["then"][1] = {{"op", "add"}, {"key", to}, {"by", amount}};
    body["then"][2] = {{"op", "add"}, {"key", counter}, {"by", 1}};
    const RestResponse response = co_await client_.send_idempotent(client_.transaction(body));
    Count& count = transfers_[counter];
    if (response.outcome == Outcome::unknown) ++count.unknown;
    if (!client_.has_status(response, {200})) co_return false;
    if (Json::parse(response.body).at("succeeded").get<bool>()) ++count.applied;
    co_return true;
  }

  RestClient& client_;
  FeedMirror mirror_;
  std::map<std::string, Count> transfers_;
  Backup backup_;
};

}  // namespace

std::unique_ptr<Workload> make_bank_workload(RestClient& client) {
  return std::make_unique<BankWorkload>(client);
}

}  // namespace ouro::consistency
