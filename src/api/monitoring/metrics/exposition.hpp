// How do numbers look to Prometheus?
//
// Pure: the text format 0.0.4, or OpenMetrics 1.0 for those who ask for it. A library would bring a
// web server and curl along for what fits on a page.
#pragma once

#include "base/histogram.hpp"

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api {

enum class MetricsFormat : std::uint8_t { prometheus, openmetrics };

/// OpenMetrics if the Accept field names it.
MetricsFormat metrics_format(std::string_view accept);
std::string_view content_type_of(MetricsFormat format);

using Labels = std::vector<std::pair<std::string_view, std::string>>;

/// Writes one family after the other, all samples of a family together.
class Exposition {
 public:
  explicit Exposition(MetricsFormat format) : format_(format) {}

  /// `name` without "_total"; in base units (seconds, bytes). `help` is a sentence without line
  /// breaks. A family without samples is left out.
  void counter(std::string_view name, std::string_view help) { begin(name, help, "counter"); }
  void gauge(std::string_view name, std::string_view help) { begin(name, help, "gauge"); }
  void histogram(std::string_view name, std::string_view help) { begin(name, help, "histogram"); }

  /// A sample of the family that was begun last.
  void sample(double value, const Labels& labels = {});
  /// The same for histograms: how many values were at most each of `bounds`, ascending. Values and
  /// bounds are shown divided by `unit`.
  void sample(const HistogramCounts& counts, std::span<const std::uint64_t> bounds, double unit,
              const Labels& labels = {});

  std::string finish() &&;

 private:
  void begin(std::string_view name, std::string_view help, std::string_view type);
  void line(std::string_view suffix, const Labels& labels, double value);

  const MetricsFormat format_;
  std::string text_;
  std::string name_, head_;  // of the present family; the head waits for its first sample
  bool counts_ = false;
};

}  // namespace ouro::api
