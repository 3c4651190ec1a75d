#include "client/load/workload.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <utility>

namespace ouro::client {
namespace {

constexpr double theta = 0.99;
constexpr unsigned scan_length_max = 100;

/// Uniform in [0, 1).
double fraction(Random& random) {
  constexpr double steps = 9007199254740992.0;  // 2^53
  return static_cast<double>(random.next() >> 11) / steps;
}

}  // namespace

std::string_view name(Action action) {
  constexpr std::array<std::string_view, action_count> names{"read", "update", "insert", "scan",
                                                             "modify"};
  return names.at(static_cast<std::size_t>(action));
}

std::optional<Mix> mix_named(std::string_view letter) {
  if (letter == "a") return Mix{.read = 50, .update = 50};
  if (letter == "b") return Mix{.read = 95, .update = 5};
  if (letter == "c") return Mix{};
  if (letter == "d") return Mix{.read = 95, .insert = 5, .keys = KeyChoice::latest};
  if (letter == "e") return Mix{.read = 0, .insert = 5, .scan = 95};
  if (letter == "f") return Mix{.read = 50, .modify = 50};
  if (letter == "w") return Mix{.read = 0, .update = 100};
  return std::nullopt;
}

Zipfian::Zipfian(std::uint64_t count) : count_(count) {
  for (std::uint64_t rank = 1; rank <= count; ++rank)
    zeta_ += 1 / std::pow(static_cast<double>(rank), theta);
  settle();
}

Zipfian Zipfian::of_ycsb() {
  Zipfian ranks(1);
  ranks.count_ = 10'000'000'000;
  ranks.zeta_ = 26.46902820178302;  // as in its ScrambledZipfianGenerator
  ranks.settle();
  return ranks;
}

void Zipfian::settle() {
  const double zeta_of_two = 1 + std::pow(0.5, theta);
  eta_ = (1 - std::pow(2.0 / static_cast<double>(count_), 1 - theta)) / (1 - zeta_of_two / zeta_);
}

void Zipfian::grow() {
  zeta_ += 1 / std::pow(static_cast<double>(++count_), theta);
  settle();
}

std::uint64_t Zipfian::next(Random& random) {
  const double u = fraction(random), weight = u * zeta_;
  if (weight < 1 || count_ < 3) return weight < 1 ? 0 : count_ - 1;
  if (weight < 1 + std::pow(0.5, theta)) return 1;
  const double rank = static_cast<double>(count_) * std::pow(eta_ * u - eta_ + 1, 1 / (1 - theta));
  return std::min(static_cast<std::uint64_t>(rank), count_ - 1);
}

Workload::Workload(Mix mix, std::uint64_t keys, std::uint64_t seed)
    : mix_(mix),
      loaded_keys_(keys),
      keys_(keys),
      random_(seed),
      zipfian_(mix.keys == KeyChoice::latest ? Zipfian(keys) : Zipfian::of_ycsb()) {}

Operation Workload::next() {
  Operation operation{next_action(), 0, 0};
  if (operation.action == Action::insert) {
    operation.key = keys_++;
    if (mix_.keys == KeyChoice::latest) zipfian_.grow();
    return operation;
  }
  operation.key = next_key();
  if (operation.action == Action::scan)
    operation.length = static_cast<unsigned>(1 + random_.below(scan_length_max));
  return operation;
}

Action Workload::next_action() {
  std::uint64_t at = random_.below(100);
  for (const auto& [action, share] :
       {std::pair(Action::read, mix_.read), std::pair(Action::update, mix_.update),
        std::pair(Action::insert, mix_.insert), std::pair(Action::scan, mix_.scan)}) {
    if (at < share) return action;
    at -= share;
  }
  return Action::modify;
}

std::uint64_t Workload::next_key() {
  if (mix_.keys == KeyChoice::uniform) return random_.below(keys_);
  const std::uint64_t rank = zipfian_.next(random_);
  if (mix_.keys == KeyChoice::latest) return keys_ - 1 - rank;
  // Popular keys lie anywhere, not side by side, and inserts do not move them.
  std::uint64_t state = rank;
  return split_mix(state) % loaded_keys_;
}

}  // namespace ouro::client
