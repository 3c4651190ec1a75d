#include "api/monitoring/vitals/history.hpp"

#include <algorithm>

namespace ouro::api {
namespace {

bool takes_greatest(std::string_view name) { return name.ends_with("_us"); }

void push(std::deque<History::Entry>& entries, const History::Entry& entry, std::size_t size) {
  if (entries.size() == size) entries.pop_front();
  entries.push_back(entry);
}

}  // namespace

void History::add(std::uint64_t second, const Row& row) {
  if (!fine_.empty() && second < fine_.back().second) *this = History();
  const std::uint64_t step = second - second % coarse_step;
  if (summed_ > 0 && step != sum_.second) close_step();
  if (summed_ == 0) sum_ = {step, Row()};
  push(fine_, {second, row}, fine_size);
  add_up(row);
}

void History::add_up(const Row& row) {
  ++summed_;
  for (std::size_t i = 0; i < series_names.size(); ++i) {
    const auto series = static_cast<Series>(i);
    const bool greatest = takes_greatest(series_names[i]);
    sum_.row[series] =
        greatest ? std::max(sum_.row[series], row[series]) : sum_.row[series] + row[series];
  }
}

void History::close_step() {
  for (std::size_t i = 0; i < series_names.size(); ++i)
    if (!takes_greatest(series_names[i]))
      sum_.row[static_cast<Series>(i)] /= static_cast<double>(summed_);
  push(coarse_, sum_, coarse_size);
  summed_ = 0;
}

}  // namespace ouro::api
