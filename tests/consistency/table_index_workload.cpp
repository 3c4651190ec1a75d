// Global and local indexes of a table, one of which is built during the faults. Each client writes
// its own items and retries until it has a response, so it knows what every query must return.
#include "tests/consistency/sdk_client.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

namespace ouro::consistency {
namespace {

class TableIndexWorkload final : public Workload {
 public:
  explicit TableIndexWorkload(RestClient& client) : client_(client) {}

  Task<void> prepare() override {
    Json definition = table_definition(table);
    for (const Json& attribute : index_attributes())
      definition["AttributeDefinitions"].push_back(attribute);
    definition["GlobalSecondaryIndexes"][0] = index_definition("global");
    definition["GlobalSecondaryIndexes"][1] = index_definition("composite");
    definition["LocalSecondaryIndexes"][0] = index_definition("local");
    add_index_.request["AttributeDefinitions"] = index_attributes();
    add_index_.request["GlobalSecondaryIndexUpdates"][0]["Create"] = index_definition("later");
    return sdk_.create_table(std::move(definition));
  }

  Task<bool> step(unsigned client) override {
    Owner& owner = owners_[client];
    if (client == 0 && !has_later_ && owner.items.size() > 2 && client_.random().one_in(3))
      return add_index(false);
    if (!owner.pending && client_.random().one_in(3))
      return query(client, indexes.at(client_.random().below(has_later_ ? 4 : 3)));
    if (!owner.pending) plan_write(client, owner);
    return write(owner, false);
  }

  Task<void> settle() override {
    for (auto& entry : owners_)
      if (entry.second.pending) co_await write(entry.second, true);
    co_await add_index(true);
  }

  Task<void> verify() override {
    co_await scan("");
    for (const char* index : indexes) co_await scan(index);
  }

 private:
  static constexpr const char* table = "ranked";
  /// All sort by `r`, which some items lack, and the composite one then by the table's sort key.
  static constexpr std::array indexes{"global", "local", "composite", "later"};

  struct Owner {
    std::map<std::string, Json> items{};  // by key, with the effect of the pending write
    std::optional<SdkCall> pending{};
  };

  /// `o` is the owner, and `p` is the table's partition key.
  static std::vector<std::string> partition_key(std::string_view index) {
    if (index == "composite") return {"o", "p"};
    return {index == "local" ? "p" : "o"};
  }

  static Json index_attributes() {
    return {{{"AttributeName", "o"}, {"AttributeType", "N"}},
            {{"AttributeName", "r"}, {"AttributeType", "N"}}};
  }

  static Json index_definition(const char* name) {
    Json index{{"IndexName", name}, {"Projection", {{"ProjectionType", "ALL"}}}};
    const auto add = [&index](const std::string& attribute, const char* type) {
      index["KeySchema"].push_back({{"AttributeName", attribute}, {"KeyType", type}});
    };
    for (const std::string& attribute : partition_key(name)) add(attribute, "HASH");
    add("r", "RANGE");
    if (std::string_view(name) == "composite") add("s", "RANGE");
    return index;
  }

  Json random_key(unsigned client) {
    const std::uint64_t number = client_.random().below(15);
    return item_key(std::to_string(client) + "-" + std::to_string(number / 3), number % 3);
  }

  Json random_rank() {
    return number_value(static_cast<std::int64_t>(client_.random().below(4)) - 2);
  }

  void plan_write(unsigned client, Owner& owner) {
    const Json key = random_key(client);
    const std::uint64_t choice = client_.random().below(6);
    Json body{{"TableName", table}};
    Json& item = owner.items[key.dump()] = key;
    item["o"] = number_value(client);
    if (choice > 1) item["r"] = random_rank();
    if (choice == 0) {
      owner.items.erase(key.dump());
      owner.pending.emplace("DeleteItem", body).request["Key"] = key;
    } else if (choice < 4) {
      body["UpdateExpression"] = choice == 1 ? "SET o = :o REMOVE r" : "SET o = :o, r = :r";
      body["ExpressionAttributeValues"][":o"] = item["o"];
      if (choice > 1) body["ExpressionAttributeValues"][":r"] = item["r"];
      owner.pending.emplace("UpdateItem", body).request["Key"] = key;
    } else {
      owner.pending.emplace("PutItem", body).request["Item"] = item;
    }
  }

  Task<bool> write(Owner& owner, bool healthy) {
    co_await sdk_.send(*owner.pending, healthy);
    if (!sdk_.check(*owner.pending)) co_return false;
    owner.pending.reset();
    co_return true;
  }

  Task<bool> add_index(bool healthy) {
    co_await sdk_.send(add_index_, healthy);
    if (!add_index_.answered) co_return false;
    // A retry finds the index of an earlier attempt.
    if (add_index_.attempts == 1) sdk_.check(add_index_);
    if (healthy) co_await sdk_.await_active(table);
    SdkCall describe("DescribeTable", {{"TableName", table}});
    co_await sdk_.send(describe);
    if (!sdk_.check(describe)) co_return false;
    has_later_ = is_active(describe.response) &&
                 describe.response["Table"].at("GlobalSecondaryIndexes").size() == 3;
    co_return true;
  }

  void compare(const std::vector<Json>& read, const std::vector<Json>& written,
               const std::string& rule) {
    client_.expect(std::ranges::is_permutation(read, written), rule,
                   Json{{"read", read}, {"written", written}}.dump());
  }

  Task<bool> query(unsigned client, std::string index) {
    Json wanted = random_key(client);
    wanted["o"] = number_value(client);
    wanted["r"] = random_rank();
    std::vector<std::string> tested = partition_key(index);
    if (index == "composite" && client_.random().one_in(2)) tested.emplace_back("r");
    const bool forward = client_.random().one_in(2);
    SdkCall call(
        "Query",
        {{"TableName", table}, {"IndexName", index}, {"Limit", 2}, {"ScanIndexForward", forward}});
    std::string condition;
    for (const std::string& attribute : tested) {
      condition.append(condition.empty() ? "" : " AND ")
          .append(attribute)
          .append(" = :" + attribute);
      call.request["ExpressionAttributeValues"][":" + attribute] = wanted[attribute];
    }
    call.request["KeyConditionExpression"] = condition;
    const std::optional<std::vector<Json>> read = co_await sdk_.read_all(call, false);
    if (!sdk_.check(call)) co_return false;
    std::vector<Json> written;
    for (const auto& entry : owners_.at(client).items) {
      const Json& item = entry.second;
      const auto is_wanted = [&](const std::string& name) { return item[name] == wanted[name]; };
      if (item.contains("r") && std::ranges::all_of(tested, is_wanted)) written.push_back(item);
    }
    compare(*read, written, "a query of the " + index + " index is exact");
    const auto rank = [forward, &index](const Json& item) {
      const std::int64_t sign = forward ? 1 : -1;
      return std::pair(number_of(item.at("r")) * sign,
                       index == "composite" ? number_of(item.at("s")) * sign : 0);
    };
    client_.expect(std::ranges::is_sorted(*read, {}, rank), "an index returns items in order",
                   Json(*read).dump());
    co_return true;
  }

  /// Of the table itself, if `index` is empty.
  Task<void> scan(std::string index) {
    constexpr int segments = 3;
    std::vector<Json> read, written;
    for (int segment = 0; segment < segments; ++segment) {
      SdkCall call(
          "Scan",
          {{"TableName", table}, {"Limit", 5}, {"Segment", segment}, {"TotalSegments", segments}});
      if (!index.empty()) call.request["IndexName"] = index;
      const std::optional<std::vector<Json>> part = co_await sdk_.read_all(call, true);
      if (sdk_.check(call)) read.insert(read.end(), part->begin(), part->end());
    }
    for (const auto& [client, owner] : owners_)
      for (const auto& [key, item] : owner.items)
        if (index.empty() || item.contains("r")) written.push_back(item);
    compare(read, written,
            index.empty() ? "a table has what was written" : "an index equals its table");
  }

  RestClient& client_;
  SdkClient sdk_{client_};
  std::map<unsigned, Owner> owners_;
  SdkCall add_index_{"UpdateTable", {{"TableName", table}}};
  bool has_later_ = false;
};

}  // namespace

std::unique_ptr<Workload> make_table_index_workload(RestClient& client) {
  return std::make_unique<TableIndexWorkload>(client);
}

}  // namespace ouro::consistency
