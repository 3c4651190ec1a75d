#include "tests/node/sim_encryption.hpp"

#include "base/hash.hpp"
#include "runtime/coroutine.hpp"
#include "tests/engine/test_keys.hpp"

#include <array>
#include <chrono>
#include <string>

namespace ouro::node {

bool seed_encrypts(std::uint64_t seed) { return seed % 3 != 0; }

MasterKeyLoader random_master_keys(std::uint64_t seed, NodeId machine, sim::Scheduler& scheduler) {
  return [seed, machine, &scheduler]() -> Result<std::shared_ptr<const Keyring>> {
    constexpr std::array orders{"abc", "bca", "cab", "-abc"};
    const std::string moment = std::to_string(to_integer(machine)) + " " +
                               std::to_string((scheduler.now() - Instant()).count());
    return engine::test_keyring(orders.at(hash64(moment, seed) % orders.size()));
  };
}

std::unique_ptr<FileSystem> unlocked_files(World& world) {
  return std::make_unique<engine::EncryptedFileSystem>(world.files(), engine::test_keyring("abc"),
                                                       world.loop(0).random());
}

Task<void> rotate_keys_later(Node& node, Loop& loop) {
  const Status ready = co_await node.ready();
  if (!ready) co_return;
  const std::chrono::milliseconds delay(loop.random().below(20'000));
  co_await sleep_until(loop.clock(), loop.clock().now() + delay);
  HttpRequest request;
  request.head.method = HttpMethod::post;
  request.head.target = "/v1/encryption/rewrite";
  request.received = loop.clock().now();
  static_cast<void>(co_await node.http(0).answer(request));
}

}  // namespace ouro::node
