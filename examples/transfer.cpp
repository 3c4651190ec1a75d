// Moves an amount between two accounts atomically, and at most once.
//
//   ouro bucket set bank conflict=strong
//   ouro put bank ann 100
//   transfer NODES ann bob 30
//
// If the outcome is unknown, it prints a key. Run it again with that key as a fifth argument.
#include <ouro/client.hpp>

#include <cstdint>
#include <iostream>
#include <string>
#include <vector>

namespace transfer {

using namespace ouro::sdk;

int run(const std::vector<std::string>& arguments) {
  const Bucket bank = Client::open({.nodes = arguments[0]}).value().bucket("bank");
  const std::string& from = arguments[1];
  const std::string& to = arguments[2];
  const std::int64_t amount = std::stoll(arguments[3]);
  if (amount <= 0) throw std::invalid_argument("the amount must be positive");

  const Outcome<TransactionResult> outcome =
      bank.transact({.compare = {Compare::number(from, ">=", amount)},
                     .then = {Operation::add(from, -amount), Operation::add(to, amount)},
                     .idempotency_key = arguments.size() > 4 ? arguments[4] : ""});
  if (!outcome) {
    std::cerr << to_string(outcome.error()) << '\n';
    if (!outcome.error().outcome_unknown()) return 1;
    std::cout << "repeat with the key " << outcome.error().idempotency_key << '\n';
    return 3;
  }
  if (!outcome->succeeded) {
    std::cout << from << " has less than " << amount << '\n';
    return 2;
  }
  std::cout << from << ": " << outcome->results[0].values[0].data << ", " << to << ": "
            << outcome->results[1].values[0].data << '\n';
  return 0;
}

}  // namespace transfer

int main(int argc, char** argv) try {
  if (argc != 5 && argc != 6)
    throw std::invalid_argument("usage: transfer NODES FROM TO AMOUNT [KEY]");
  return transfer::run({argv + 1, argv + argc});
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
