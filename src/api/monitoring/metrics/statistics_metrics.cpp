#include "api/monitoring/metrics/metrics_parts.hpp"
#include "kv/flow/statistics_list.hpp"

#include <array>
#include <string>
#include <type_traits>

namespace ouro::api {
namespace {

// 10 us to 10 s, in nanoseconds.
constexpr auto times = std::to_array<std::uint64_t>(
    {10'000, 20'000, 50'000, 100'000, 200'000, 500'000, 1'000'000, 2'000'000, 5'000'000, 10'000'000,
     20'000'000, 50'000'000, 100'000'000, 200'000'000, 500'000'000, 1'000'000'000, 2'000'000'000,
     5'000'000'000, 10'000'000'000});
constexpr auto counts = std::to_array<std::uint64_t>({0, 1, 2, 3, 5, 10, 20, 50, 100});

/// One family: the sum of a member over all loops, for each value of its labels.
class Family {
 public:
  Family(Exposition& out, const std::string& name)
      : out_(out), in_time_(name.ends_with("_seconds")) {}

  void add(const std::vector<const Counter*>& loops) {
    std::uint64_t sum = 0;
    for (const Counter* counter : loops) sum += counter->value();
    out_.sample(static_cast<double>(sum), labels_);
  }
  void add(const std::vector<const Histogram*>& loops) {
    HistogramCounts sum;
    for (const Histogram* histogram : loops) sum += histogram->counts();
    if (in_time_)
      out_.sample(sum, times, 1e9, labels_);
    else
      out_.sample(sum, counts, 1, labels_);
  }
  template <class Label, class Value, class... Names>
  void add(const std::vector<const kv::By<Label, Value>*>& loops, const char* name,
           Names... inner) {
    for (std::size_t i = 0; i < kv::By<Label, Value>::size; ++i) {
      std::vector<const Value*> values;
      for (const auto* by : loops) values.push_back(&(*by)[static_cast<Label>(i)]);
      labels_.emplace_back(name, names_of(Label{})[i]);
      add(values, inner...);
      labels_.pop_back();
    }
  }

 private:
  Exposition& out_;
  const bool in_time_;
  Labels labels_;
};

template <class Member>
constexpr bool holds_histograms = std::is_same_v<Member, Histogram>;
template <class Label, class Value>
constexpr bool holds_histograms<kv::By<Label, Value>> = holds_histograms<Value>;

}  // namespace

void write_read_pool(Exposition& out, const Histogram* waits) {
  out.histogram("ouro_read_pool_wait_seconds",
                "Time that lookups and steps of pages waited for a read thread.");
  if (waits != nullptr) out.sample(waits->counts(), times, 1e9);
}

void write_statistics(Exposition& out, const std::vector<const kv::Statistics*>& loops) {
  kv::for_each_statistic([&]<class Member>(const char* short_name, const char* help,
                                           Member kv::Statistics::*member, auto... labels) {
    const std::string name = std::string("ouro_") + short_name;
    if (holds_histograms<Member>)
      out.histogram(name, help);
    else
      out.counter(name, help);
    std::vector<const Member*> values;
    for (const kv::Statistics* loop : loops) values.push_back(&(loop->*member));
    Family(out, name).add(values, labels...);
  });
}

}  // namespace ouro::api
