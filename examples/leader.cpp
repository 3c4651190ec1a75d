// Leader election. Start it several times: one process leads, and the next takes over when that one
// finishes, crashes or loses its connection.
//
//   ouro bucket set election conflict=strong
//   leader NODES NAME ROUNDS
#include <ouro/client.hpp>

#include <chrono>
#include <iostream>
#include <string>

namespace leader {

using namespace ouro::sdk;
using namespace std::chrono_literals;

void run(const std::string& nodes, const std::string& name, int rounds) {
  const Bucket election = Client::open({.nodes = nodes}).value().bucket("election");
  const Lock lock = Lock::acquire(election, "leader", {.ttl = 5s}).value();

  // Others read or watch this key to find the leader. It disappears with the lease.
  lock.fenced().put("leader", name, {.lease = lock.lease()}).value();
  std::cout << name << " leads with token " << lock.token() << '\n' << std::flush;

  for (int round = 0; round < rounds; ++round) {
    // A leader that was paused and replaced does not know it yet, but this write then fails.
    lock.fenced().add("work", 1).value();
    if (lock.wait_until_lost(200ms)) throw std::runtime_error(name + " lost the lock");
  }
  std::cout << name << " resigns\n" << std::flush;
}

}  // namespace leader

int main(int argc, char** argv) try {
  if (argc != 4) throw std::invalid_argument("usage: leader NODES NAME ROUNDS");
  leader::run(argv[1], argv[2], std::stoi(argv[3]));
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
