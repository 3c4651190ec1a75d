#include "api/monitoring/vitals/history.hpp"

#include <algorithm>

namespace ouro::api {
namespace {

bool takes_greatest(std::string_view name) { return name.ends_with("_us"); }

void push(std::deque<History::Entry>& entries, const History::Entry& entry, std::size_t size) {
  if (entries.size() == size) entries.pop_front();
  entries.push_back(entry);
}

void prepend_entries(std::deque<History::Entry>& entries, const std::deque<History::Entry>& older,
                     std::uint64_t before, std::size_t size) {
  for (auto entry = older.rbegin(); entry != older.rend() && entries.size() < size; ++entry)
    if (entry->second < (entries.empty() ? before : entries.front().second))
      entries.push_front(*entry);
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

void History::prepend(const HistoryRows& rows) {
  prepend_entries(fine_, rows.fine, 0, fine_size);
  prepend_entries(coarse_, rows.coarse, sum_.second, coarse_size);
}

HistoryRows History::rows_after(std::uint64_t since) const {
  if (since == 0 || since > last_second()) return {fine_, coarse_};
  return {{std::ranges::upper_bound(fine_, since, {}, &Entry::second), fine_.end()}, {}};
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
