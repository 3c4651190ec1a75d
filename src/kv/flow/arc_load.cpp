#include "kv/flow/arc_load.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

void ArcLoad::double_to(std::uint8_t bits) {
  bits_ = bits;
  present_.assign(std::size_t{1} << bits, {});
  last_.clear();
}

void ArcLoad::turn(Instant now) {
  if (now - began_ < window) return;
  last_ = std::exchange(present_, std::vector<Count>(present_.size()));
  last_began_ = std::exchange(began_, now);
}

std::vector<ArcLoad::Rate> ArcLoad::rates(Instant now) const {
  const double seconds = std::max(std::chrono::duration<double>(now - last_began_).count(), 1.0);
  std::vector<Rate> rates(present_.size());
  for (std::size_t arc = 0; arc < rates.size(); ++arc) {
    Count sum = present_[arc];
    if (!last_.empty()) {
      sum.reads += last_[arc].reads;
      sum.writes += last_[arc].writes;
    }
    rates[arc] = {sum.reads / seconds, sum.writes / seconds};
  }
  return rates;
}

}  // namespace ouro::kv
