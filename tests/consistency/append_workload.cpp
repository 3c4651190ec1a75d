// Transactions that append to and read one to four lists, mixed with plain reads. The history must
// be strictly serializable.
#include "tests/consistency/rest_client.hpp"
#include "tests/consistency/serializability.hpp"

namespace ouro::consistency {
namespace {

class AppendWorkload final : public Workload {
 public:
  explicit AppendWorkload(RestClient& client) : client_(client) {}

  Task<bool> step(unsigned) override {
    Random& random = client_.random();
    ++steps_;
    if (random.one_in(5)) return read_plainly(any_key());
    const bool read_only = random.one_in(4);
    ListTransaction transaction;
    transaction.operations.resize(1 + random.below(4));
    for (ListOperation& operation : transaction.operations) {
      operation.key = any_key();
      if (!read_only && !random.one_in(3)) operation.appended = client_.unique();
    }
    return run(std::move(transaction));
  }

  Task<void> verify() override {
    for (std::uint32_t key = 0; key < first_key() + active_keys; ++key) {
      const RestResponse response = co_await client_.send_until_answered(plain_read(key));
      note_plain_read(key, response);
    }
    if (const auto violation = serializability_violation(history_))
      client_.report("list-append: " + *violation);
  }

 private:
  static constexpr std::uint32_t active_keys = 6;

  /// Keys are retired as the run proceeds, which keeps the lists short.
  std::uint32_t first_key() const { return steps_ / 40; }
  std::uint32_t any_key() {
    return first_key() + static_cast<std::uint32_t>(client_.random().below(active_keys));
  }
  static std::string name_of(std::uint32_t key) { return "list/" + std::to_string(key); }

  RestRequest plain_read(std::uint32_t key) const {
    return client_.request("GET", "kv", "/" + name_of(key));
  }

  bool note_plain_read(std::uint32_t key, const RestResponse& response) {
    if (!client_.has_status(response, {200, 404})) return false;
    const ListOperation read{key, std::nullopt,
                             numbers_in(response.status == 200 ? response.body : "")};
    history_.push_back({{read}, response.interval});
    return true;
  }

  Task<bool> read_plainly(std::uint32_t key) {
    const RestResponse response = co_await client_.send(plain_read(key));
    co_return note_plain_read(key, response);
  }

  Task<RestResponse> send(const ListTransaction& transaction) {
    Json body;
    for (const ListOperation& operation : transaction.operations) {
      Json item{{"op", operation.appended ? "append" : "get"}, {"key", name_of(operation.key)}};
      if (operation.appended) item["value"] = std::to_string(*operation.appended) + ",";
      body["then"].push_back(std::move(item));
    }
    return client_.random().one_in(3) ? client_.send_idempotent(client_.transaction(body))
                                      : client_.send(client_.transaction(body));
  }

  Task<bool> run(ListTransaction transaction) {
    const RestResponse response = co_await send(transaction);
    transaction.interval = response.interval;
    transaction.outcome = response.outcome;
    const bool applied = client_.has_status(response, {200});
    if (applied) {
      const Json results = Json::parse(response.body).at("results");
      for (std::size_t i = 0; i < transaction.operations.size(); ++i)
        transaction.operations[i].read = numbers_in(results.at(i).value("value", ""));
    }
    history_.push_back(std::move(transaction));
    co_return applied;
  }

  RestClient& client_;
  std::uint32_t steps_ = 0;
  std::vector<ListTransaction> history_;
};

}  // namespace

std::unique_ptr<Workload> make_append_workload(RestClient& client) {
  return std::make_unique<AppendWorkload>(client);
}

}  // namespace ouro::consistency
