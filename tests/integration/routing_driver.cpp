// Runs the C++ client for routing_test.py, which describes the protocol.
#include <ouro/client.hpp>

#include <exception>
#include <iostream>
#include <string>
#include <string_view>
#include <vector>

namespace {

using ouro::sdk::Operation;

/// Returns whether a deleted value may return.
bool perform(const ouro::sdk::Bucket& bucket, const std::string& action, const std::string& key,
             const std::string& consistency) {
  bool may_return = false;
  if (action == "get") bucket.get(key).value();
  if (action == "put") bucket.put(key, "v").value();
  if (action == "txn") bucket.transact({.then = {Operation::put(key, "v")}}).value();
  if (action == "delete") bucket.remove(key, {.consistency = consistency}, &may_return).value();
  if (action != "batch") return may_return;
  Operation removal = Operation::remove(key);
  removal.options.consistency = consistency;
  return bucket.batch({removal}).at(0).value().may_return;
}

}  // namespace

int main(int count, char** words) try {
  const std::vector<std::string> arguments(words, words + count);
  const auto log = [](ouro::sdk::LogLevel, std::string_view line) { std::cout << line << '\n'; };
  const auto client = ouro::sdk::Client::open({.nodes = arguments.at(1),
                                               .token = arguments.at(2),
                                               .ca_file = arguments.at(3),
                                               .log = log})
                          .value();
  for (std::string action, bucket, key, consistency;
       std::cin >> action >> bucket >> key >> consistency;) {
    const bool may_return = perform(client.bucket(bucket), action, key, consistency);
    std::cout << "= " << may_return << std::endl;
  }
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
