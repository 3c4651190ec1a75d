#include "cli/demo/demo_load.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <string_view>

namespace ouro::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::array<std::string_view, 6> colours{"red", "green", "blue", "black", "white", "grey"};
constexpr std::array<std::string_view, 6> things{"chair", "lamp",  "table",
                                                 "shelf", "clock", "vase"};

constexpr auto patience = 2s;
/// What could not be asked in time is left out: a slow cluster gets no wave when it is back.
constexpr auto lateness_max = 500ms;

std::string place_of(std::string_view bucket, std::uint64_t number) {
  return fmt::format("/v1/kv/{}/{:05}", bucket, number);
}

}  // namespace

Shop::Shop(std::uint64_t seed) : random_(seed), popular_(products) {}

Shop::Request Shop::write(const std::string& target, std::string body) const {
  return {"PUT", target, std::move(body), {{"Content-Type", "application/json"}}};
}

Shop::Request Shop::next() {
  if (shelved_ < products) {
    const std::uint64_t number = shelved_++;
    return write(
        place_of("products", number),
        fmt::format(R"({{"name":"{} {}","price":{}.{:02}}})", colours[number % colours.size()],
                    things[number / colours.size() % things.size()], 5 + number % 90,
                    random_.below(100)));
  }
  const std::uint64_t dice = random_.below(100);
  const std::uint64_t session = random_.below(sessions), cart = random_.below(carts);
  if (dice < 58) return {"GET", place_of("products", popular_.next(random_))};
  if (dice < 72) return {"GET", place_of("sessions", session)};
  if (dice < 86) {
    Request request = write(place_of("sessions", session),
                            fmt::format(R"({{"user":{},"pages":{}}})", session, random_.below(50)));
    request.fields.emplace_back("Ouro-TTL", "600");
    return request;
  }
  if (dice < 88) return {"DELETE", place_of("sessions", session)};
  if (dice < 89) return {"GET", "/v1/kv/products?limit=20&values=1"};
  const std::string place = place_of("carts", cart);
  if (dice < 94) {
    Request look{"GET", place};
    look.cart = place;
    return look;
  }
  Request change = write(place, fmt::format(R"({{"items":[{},{}]}})", random_.below(products),
                                            random_.below(products)));
  change.cart = place;
  return change;
}

DemoLoad::DemoLoad(std::vector<client::Endpoint> nodes, client::Credentials credentials,
                   unsigned per_second)
    : credentials_(std::move(credentials)),
      thread_([this, nodes = std::move(nodes), per_second] { run(nodes, per_second); }) {}

DemoLoad::~DemoLoad() {
  ending_ = true;
  thread_.join();
}

void DemoLoad::run(std::vector<client::Endpoint> nodes, unsigned per_second) {
  std::vector<client::Client> clients;
  std::chrono::steady_clock::time_point next_renewal;
  Shop shop(1);
  std::map<std::string, std::string> seen;  // contexts by cart: as many as there are carts
  const auto interval = std::chrono::nanoseconds(1s) / per_second;
  auto due = std::chrono::steady_clock::now();
  for (std::size_t turn = 0; !ending_; ++turn) {
    std::this_thread::sleep_until(due);
    due = std::max(due + interval, std::chrono::steady_clock::now() - lateness_max);
    // A client stays away from a node that has failed, so new ones bring a restarted node its
    // share.
    if (due >= next_renewal) {
      next_renewal = due + 10s;
      clients.clear();
      for (std::size_t i = 0; i < nodes.size(); ++i) {
        clients.emplace_back(nodes, credentials_);
        std::ranges::rotate(nodes, nodes.begin() + 1);
      }
    }
    Shop::Request request = shop.next();
    const bool changes = !request.cart.empty() && request.method == "PUT";
    if (changes && seen.contains(request.cart))
      request.fields.emplace_back("Ouro-Context", seen[request.cart]);
    const auto answer =
        clients[turn % clients.size()].send(request.method, request.target, std::move(request.body),
                                            std::move(request.fields), patience);
    // Who changes a cart goes on with what was read last, as a second window would.
    if (answer && !request.cart.empty() && !changes) seen[request.cart] = answer->context;
  }
}

}  // namespace ouro::cli
