// One client deletes and recreates a table, while all write to it and scan it. An item that was
// written before a deletion ended must never return, and the removal must spare the next table.
#include "tests/consistency/sdk_client.hpp"

#include <algorithm>
#include <set>

namespace ouro::consistency {
namespace {

class TableLifecycleWorkload final : public Workload {
 public:
  explicit TableLifecycleWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override { return sdk_.create_table(table_definition(table)); }

  Task<bool> step(unsigned client) override {
    if (client == 0 && phase_ == Phase::in_use && client_.random().one_in(8)) {
      phase_ = Phase::deleting;
      ++deletions_;
      kept_.clear();
    }
    if (client == 0 && phase_ != Phase::in_use) return advance();
    return client_.random().one_in(3) ? scan(false) : put();
  }

  Task<void> settle() override {
    const Duration end = client_.recovery_deadline();
    while (phase_ != Phase::in_use && client_.transport().elapsed() < end) {
      co_await advance();
      co_await client_.transport().delay(std::chrono::milliseconds(100));
    }
    client_.expect(phase_ == Phase::in_use, "the deletion of a table ends", table);
  }

  Task<void> verify() override { co_await scan(true); }

 private:
  static constexpr const char* table = "recreated";
  static constexpr std::string_view not_found = "ResourceNotFoundException",
                                    in_use = "ResourceInUseException";
  enum class Phase : std::uint8_t { in_use, deleting, deleted, creating };
  using Numbers = std::set<std::uint64_t>;

  Task<bool> advance() {
    const Numbers written = written_;
    SdkCall call(phase_ == Phase::deleting ? "DeleteTable" : "DescribeTable",
                 {{"TableName", table}});
    if (phase_ == Phase::creating) call = SdkCall("CreateTable", table_definition(table));
    co_await sdk_.send(call);
    if (phase_ == Phase::deleting && call.in_doubt) may_be_deleted_ = true;
    if (!call.answered) co_return false;
    sdk_.check(call, {not_found, in_use});
    if (phase_ == Phase::creating) {
      phase_ = Phase::in_use;
    } else if (call.error == not_found) {
      gone_ = written;
      phase_ = Phase::creating;
    } else if (call.succeeded()) {
      // A late attempt of the last CreateTable may have brought the table back.
      const bool ends =
          phase_ == Phase::deleting || call.response.at("Table").at("TableStatus") == "DELETING";
      phase_ = ends ? Phase::deleted : Phase::deleting;
    }
    co_return true;
  }

  Task<bool> put() {
    const std::uint64_t number = client_.unique(), deletions = deletions_;
    const bool was_in_use = phase_ == Phase::in_use;
    SdkCall call("PutItem",
                 {{"TableName", table}, {"Item", item_key(std::to_string(number), number)}});
    co_await sdk_.send(call);
    if (!sdk_.check(call, {not_found})) co_return call.answered;
    written_.insert(number);
    if (was_in_use && deletions == deletions_ && !may_be_deleted_) kept_.insert(number);
    co_return true;
  }

  Task<bool> scan(bool healthy) {
    const Numbers gone = gone_, kept = kept_;
    const std::uint64_t deletions = deletions_;
    SdkCall call("Scan", {{"TableName", table}, {"Limit", 10}});
    const std::optional<std::vector<Json>> items = co_await sdk_.read_all(call, healthy);
    if (!call.answered) co_return false;
    Numbers read;
    if (sdk_.check(call, {not_found}))
      for (const Json& item : *items)
        read.insert(static_cast<std::uint64_t>(number_of(item.at("s"))));
    const std::string facts =
        Json{{"read", read}, {"gone", gone}, {"kept", kept}, {"error", call.error}}.dump();
    if (items && !gone.empty())
      client_.expect(std::ranges::find_first_of(read, gone) == read.end(),
                     "a recreated table has no old items", facts);
    if (deletions == deletions_ && !kept.empty())
      client_.expect(
          std::ranges::includes(read, kept),
          deletions > 0 ? "a recreated table keeps its items" : "a table keeps its items", facts);
    co_return true;
  }

  RestClient& client_;
  SdkClient sdk_{client_};
  Phase phase_ = Phase::in_use;
  std::uint64_t deletions_ = 0;  // that have begun
  bool may_be_deleted_ = false;  // by a late attempt of DeleteTable
  Numbers written_;              // all acknowledged items
  Numbers gone_;                 // those of deleted tables
  Numbers kept_;                 // those that the present table must have
};

}  // namespace

std::unique_ptr<Workload> make_table_lifecycle_workload(RestClient& client) {
  return std::make_unique<TableLifecycleWorkload>(client);
}

}  // namespace ouro::consistency
