// A shared counter, and conditional transfers between accounts in two tables, through the DynamoDB
// API. A client retries each write until it has a response, so the final values are known exactly.
// The first table has a stream.
#include "tests/consistency/sdk_client.hpp"
#include "tests/consistency/stream_mirror.hpp"

#include <array>
#include <map>
#include <numeric>
#include <set>

namespace ouro::consistency {
namespace {

class TableCounterWorkload final : public Workload {
 public:
  explicit TableCounterWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    co_await sdk_.create_table(streamed_table_definition(tables[0]));
    co_await sdk_.create_table(table_definition(tables[1]));
  }

  Task<bool> step(unsigned client) override {
    if (client_.random().one_in(12)) return mirror_.poll(false);
    const std::uint64_t choice = client_.random().below(6);
    if (choice == 0) return read_counter(false);
    if (choice == 1) return read_accounts(false);
    if (!pending_.contains(client)) pending_.emplace(client, choice < 4 ? increment() : transfer());
    return write(client, false);
  }

  Task<void> settle() override {
    while (!pending_.empty()) co_await write(pending_.begin()->first, true);
  }

  Task<void> verify() override {
    co_await read_counter(true);
    co_await read_accounts(true);
    co_await mirror_.verify(streamed_transfers_ + counts_.size());
    if (!client_.facts().keeps_all_history) co_return;
    StreamMirror late(client_, tables[0]);
    co_await late.verify(streamed_transfers_ + counts_.size());
  }

 private:
  static constexpr std::array tables{"checking", "savings"};
  static constexpr std::size_t accounts = 8;
  static constexpr std::int64_t overdraft_max = 20;
  using Balances = std::array<std::int64_t, accounts>;

  struct Write {
    SdkCall call;
    Balances changes{};
  };

  /// The counter is the item after the last account. An absent item counts as 0.
  static Json item(std::size_t number) {
    return {{"TableName", tables.at(number % tables.size())},
            {"Key", item_key(std::to_string(number), 0)}};
  }

  static Json addition(std::size_t number, std::int64_t amount) {
    Json update = item(number);
    update["UpdateExpression"] = "ADD n :amount";
    update["ExpressionAttributeValues"][":amount"] = number_value(amount);
    return update;
  }

  static std::int64_t amount_in(const Json& response) {
    return response.contains("Item") ? number_of(response["Item"].at("n")) : 0;
  }

  static Write increment() {
    Json update = addition(accounts, 1);
    update["ReturnValues"] = "UPDATED_NEW";
    return {SdkCall("UpdateItem", update)};
  }

  Write transfer() {
    Random& random = client_.random();
    const std::size_t from = random.below(accounts),
                      to = (from + 1 + random.below(accounts - 1)) % accounts;
    const auto amount = static_cast<std::int64_t>(1 + random.below(overdraft_max));
    Json body, debit = addition(from, -amount);
    debit["ConditionExpression"] = "attribute_not_exists(n) OR n >= :least";
    debit["ExpressionAttributeValues"][":least"] = number_value(amount - overdraft_max);
    body["TransactItems"] = {{{"Update", debit}}, {{"Update", addition(to, amount)}}};
    if (random.one_in(2)) body["ClientRequestToken"] = std::to_string(client_.unique());
    Write result{SdkCall("TransactWriteItems", body)};
    result.changes.at(from) = -amount;
    result.changes.at(to) = amount;
    return result;
  }

  Task<bool> write(unsigned client, bool healthy) {
    co_await sdk_.send(pending_.at(client).call, healthy);
    if (!healthy && !pending_.at(client).call.answered) co_return false;
    const Write done = std::move(pending_.extract(client).mapped());
    const SdkCall& call = done.call;
    if (!sdk_.check(call, {"TransactionCanceledException"})) co_return true;
    for (std::size_t at = 0; at < accounts; ++at) balances_.at(at) += done.changes.at(at);
    for (std::size_t at = 0; at < accounts; at += tables.size())
      if (done.changes.at(at) != 0) ++streamed_transfers_;
    if (call.operation == "UpdateItem")
      client_.expect(counts_.insert(number_of(call.response.at("Attributes").at("n"))).second,
                     "every increment returns another count", call.response.dump());
    // A wrong clock may end a token's ten minutes early.
    if (call.request.contains("ClientRequestToken") && client_.facts().clocks_were_right()) {
      SdkCall again(call.operation, call.request);
      co_await sdk_.send(again);
      if (again.answered)
        client_.expect(again.succeeded(), "a repeated token succeeds", again.response.dump());
    }
    co_return true;
  }

  Task<bool> read_counter(bool settled) {
    const std::int64_t least = counts_.empty() ? 0 : *counts_.rbegin();
    SdkCall get("GetItem", item(accounts));
    co_await sdk_.send(get, settled);
    if (!sdk_.check(get)) co_return false;
    const std::int64_t count = amount_in(get.response);
    const std::string facts =
        Json{{"read", count}, {"returned", least}, {"calls", counts_.size()}}.dump();
    client_.expect(count >= least, "GetItem sees every acknowledged write", facts);
    if (settled)
      client_.expect(count == std::ssize(counts_), "a retried increment counts once", facts);
    co_return true;
  }

  Task<bool> read_accounts(bool settled) {
    SdkCall get("TransactGetItems", Json::object());
    for (std::size_t at = 0; at < accounts; ++at)
      get.request["TransactItems"][at]["Get"] = item(at);
    co_await sdk_.send(get, settled);
    if (!sdk_.check(get)) co_return false;
    Balances read{};
    for (std::size_t at = 0; at < accounts; ++at)
      read.at(at) = amount_in(get.response.at("Responses").at(at));
    const std::string facts = Json{{"read", read}, {"acknowledged", balances_}}.dump();
    client_.expect(
        std::reduce(read.begin(), read.end()) == 0 && std::ranges::min(read) >= -overdraft_max,
        "transfers between tables are atomic", facts);
    if (settled) client_.expect(read == balances_, "a retried transfer counts once", facts);
    co_return true;
  }

  RestClient& client_;
  SdkClient sdk_{client_};
  std::map<unsigned, Write> pending_;  // by client
  std::set<std::int64_t> counts_;      // that increments have returned
  Balances balances_{};
  StreamMirror mirror_{client_, tables[0]};
  std::size_t streamed_transfers_ = 0;  // debits and credits in that table
};

}  // namespace

std::unique_ptr<Workload> make_table_counter_workload(RestClient& client) {
  return std::make_unique<TableCounterWorkload>(client);
}

}  // namespace ouro::consistency
