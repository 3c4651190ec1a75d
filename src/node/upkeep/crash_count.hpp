// Counts the runs of a node that ended without a shutdown. Pure, and independent of the wall clock.
#pragma once

#include "base/coding.hpp"
#include "runtime/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::node {

struct CrashCount {
  /// So many crashes are reported, and so many in quick succession make a node sick.
  static constexpr std::uint32_t repeated = 3;

  std::uint32_t recent = 0;  ///< Since the last shutdown, or the last run of a day.
  std::uint32_t quick = 0;   ///< Since the last shutdown, or the last run that was not short.

  /// For a run that finds the marker of the previous one. A torn or empty marker counts as zeros.
  static CrashCount after_crash(std::string_view marker) {
    Reader reader(marker);
    const bool is_known = reader.fixed<std::uint8_t>() == format;
    const CrashCount next{reader.fixed<std::uint32_t>() + 1, reader.fixed<std::uint32_t>() + 1};
    return is_known && reader.ok() ? next : CrashCount{1, 1};
  }

  /// A short run is shorter than `down_after`, so a burst of crashes that ends takes no node out.
  void note_uptime(Duration uptime, Duration down_after) {
    using namespace std::chrono_literals;
    if (uptime >= std::clamp<Duration>(down_after / 2, 5s, 10min)) quick = 0;
    if (uptime >= 24h) recent = 0;
  }

  [[nodiscard]] std::string marker() const {
    std::string bytes;
    put_fixed(bytes, format);
    put_fixed(bytes, recent);
    put_fixed(bytes, quick);
    return bytes;
  }

 private:
  static constexpr std::uint8_t format = 1;
};

}  // namespace ouro::node
