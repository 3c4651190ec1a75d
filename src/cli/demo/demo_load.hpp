// What could a demo cluster be asked, so that there is something to see?
#pragma once

#include "base/random.hpp"
#include "client/client.hpp"
#include "client/load/workload.hpp"

#include <atomic>
#include <cstdint>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ouro::cli {

/// The requests of a small shop: products that are looked at (a few of them all the time), sessions
/// that end by themselves, and carts, which now and then two windows change at once. Pure.
class Shop {
 public:
  explicit Shop(std::uint64_t seed);

  struct Request {
    std::string method = "GET";
    std::string target;
    std::string body{};
    std::vector<std::pair<std::string, std::string>> fields{};
    /// Writes of a cart want the context of the cart's last answer; empty: no such write.
    std::string cart{};
  };
  /// First each product once, then for ever.
  Request next();

  static constexpr std::uint64_t products = 300, sessions = 2000, carts = 200;

 private:
  Request write(const std::string& target, std::string body) const;

  SeededRandom random_;
  client::Zipfian popular_;
  std::uint64_t shelved_ = 0;  // products that are there
};

/// Asks so much each second, of all nodes in turn, from its construction to its end. What fails is
/// left at that: the dashboard shows it.
class DemoLoad {
 public:
  DemoLoad(std::vector<client::Endpoint> nodes, client::Credentials credentials,
           unsigned per_second);
  ~DemoLoad();
  DemoLoad(const DemoLoad&) = delete;
  DemoLoad& operator=(const DemoLoad&) = delete;

 private:
  void run(std::vector<client::Endpoint> nodes, unsigned per_second);

  const client::Credentials credentials_;
  std::atomic<bool> ending_ = false;
  std::thread thread_;  // last: it uses the above
};

}  // namespace ouro::cli
