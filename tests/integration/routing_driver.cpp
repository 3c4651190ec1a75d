// Runs the C++ client for client_driver.py, which describes the protocol.
#include <ouro/client.hpp>

#include <chrono>
#include <cstdint>
#include <exception>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace {

using ouro::sdk::Operation;

template <class T>
std::string result_of(const ouro::sdk::Outcome<T>& outcome, bool flag = false) {
  if (outcome) return flag ? "1" : "0";
  return (outcome.error().outcome_unknown() ? "unknown " : "") + outcome.error().code;
}

struct Command {
  std::string action, bucket, key, consistency;
  std::int64_t timeout_ms = 0;
};

std::string perform(const ouro::sdk::Client& client, const Command& command,
                    std::optional<ouro::sdk::Lock>& lock) {
  const auto& [action, name, key, consistency, timeout_ms] = command;
  const ouro::sdk::Bucket bucket =
      client.bucket(name).with_timeout(std::chrono::milliseconds(timeout_ms));
  if (action == "get") return result_of(bucket.get(key));
  if (action == "put") return result_of(bucket.put(key, "v"));
  if (action == "txn") return result_of(bucket.transact({.then = {Operation::put(key, "v")}}));
  if (action == "upload") return result_of(bucket.put(key, std::string(100'000, 'v')));
  if (action == "put_if") return result_of(bucket.put(key, "v", {.if_match = "1"}));
  if (action == "put_context") return result_of(bucket.put(key, "v", {.context = "1"}));
  if (action == "put_lease") return result_of(bucket.put(key, "v", {.lease = "1"}));
  if (action == "txn_if")
    return result_of(bucket.transact(
        {.compare = {ouro::sdk::Compare::exists(key)}, .then = {Operation::put(key, "v")}}));
  if (action == "txn_lease")
    return result_of(bucket.transact({.then = {Operation::put(key, "v", {.lease = "1"})}}));
  if (action == "batch_context")
    return result_of(bucket.batch({Operation::put(key, "v", {.context = "1"})}).at(0));
  if (action == "update")
    return result_of(bucket.update(key, [](const ouro::sdk::Entry& entry) {
      return ouro::sdk::Change(entry.exists() ? "updated" : "created");
    }));
  if (action == "create")
    return result_of(
        client.create_bucket(name, {{"conflict", "strong"}, {"shards", std::stoi(key)}}));
  if (action == "delete") {
    bool may_return = false;
    const auto removed = bucket.remove(key, {.consistency = consistency}, &may_return);
    return result_of(removed, may_return);
  }
  if (action == "unset")
    return result_of(bucket.patch(key, R"({"a":null})", {.consistency = consistency}));
  if (action == "expel")
    return result_of(bucket.remove_members(key, {"a"}, {.consistency = consistency}));
  if (action == "batch") {
    Operation removal = Operation::remove(key);
    removal.options.consistency = consistency;
    const auto removed = bucket.batch({removal}).at(0);
    return result_of(removed, removed && removed->may_return);
  }
  if (action == "lock")
    lock.emplace(ouro::sdk::Lock::acquire(bucket, key, {.ttl = std::chrono::seconds(600)}).value());
  if (!lock) return "no_lock";
  if (action == "fenced") return result_of(lock->fenced().put(key, "v"));
  if (action == "release") return result_of(lock->release());
  return lock->held() ? "1" : "0";
}

}  // namespace

int main(int count, char** words) try {
  const std::vector<std::string> arguments(words, words + count);
  const auto log = [](ouro::sdk::LogLevel, std::string_view line) {
    std::cout << std::string(line) + '\n';
  };
  const auto client = ouro::sdk::Client::open({.nodes = arguments.at(1),
                                               .token = arguments.at(2),
                                               .ca_file = arguments.at(3),
                                               .discover = arguments.at(4) == "1",
                                               .log = log})
                          .value();
  std::optional<ouro::sdk::Lock> lock;
  for (Command next;
       std::cin >> next.action >> next.bucket >> next.key >> next.consistency >> next.timeout_ms;)
    std::cout << "= " + perform(client, next, lock) + '\n' << std::flush;
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
