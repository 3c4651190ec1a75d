#include "api/monitoring/metrics/exposition.hpp"

#include <fmt/format.h>

#include <cmath>
#include <iterator>
#include "api/http/negotiation.hpp"

namespace ouro::api {
namespace {

void append_escaped(std::string& text, std::string_view value) {
  for (const char c : value) {
    if (c == '\\' || c == '"') text += '\\';
    if (c == '\n')
      text += "\\n";
    else
      text += c;
  }
}

void append_number(std::string& text, double value) {
  const bool whole = std::abs(value) < 1e15 && value == std::floor(value);
  if (whole)
    fmt::format_to(std::back_inserter(text), "{}", static_cast<std::int64_t>(value));
  else
    fmt::format_to(std::back_inserter(text), "{}", value);
}

std::string number(double value) {
  std::string text;
  append_number(text, value);
  return text;
}

}  // namespace

MetricsFormat metrics_format(std::string_view accept) {
  const bool open = asks_for_media(accept, "application/openmetrics-text", "text/plain");
  return open ? MetricsFormat::openmetrics : MetricsFormat::prometheus;
}

std::string_view content_type_of(MetricsFormat format) {
  return format == MetricsFormat::openmetrics
             ? "application/openmetrics-text; version=1.0.0; charset=utf-8"
             : "text/plain; version=0.0.4; charset=utf-8";
}

void Exposition::begin(std::string_view name, std::string_view help, std::string_view type) {
  name_ = name;
  counts_ = type == "counter";
  // OpenMetrics names a counter's family without the suffix that its samples have.
  std::string family = name_;
  if (counts_ && format_ == MetricsFormat::prometheus) family += "_total";
  head_ = fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", family, help, type);
}

void Exposition::line(std::string_view suffix, const Labels& labels, double value) {
  text_ += std::exchange(head_, {});
  text_.append(name_).append(suffix);
  char before = '{';
  for (const auto& [label, content] : labels) {
    text_ += std::exchange(before, ',');
    text_.append(label).append("=\"");
    append_escaped(text_, content);
    text_ += '"';
  }
  text_ += labels.empty() ? " " : "} ";
  append_number(text_, value);
  text_ += '\n';
}

void Exposition::sample(double value, const Labels& labels) {
  line(counts_ ? "_total" : "", labels, value);
}

void Exposition::sample(const HistogramCounts& counts, std::span<const std::uint64_t> bounds,
                        double unit, const Labels& labels) {
  Labels bounded = labels;
  bounded.emplace_back("le", "");
  for (const std::uint64_t bound : bounds) {
    bounded.back().second = number(static_cast<double>(bound) / unit);
    line("_bucket", bounded, static_cast<double>(counts.at_most(bound)));
  }
  bounded.back().second = "+Inf";
  line("_bucket", bounded, static_cast<double>(counts.total()));
  line("_sum", labels, counts.sum() / unit);
  line("_count", labels, static_cast<double>(counts.total()));
}

std::string Exposition::finish() && {
  if (format_ == MetricsFormat::openmetrics) text_ += "# EOF\n";
  return std::move(text_);
}

}  // namespace ouro::api
