#include "cli/commands/node_table.hpp"

#include "cli/commands/region_report.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

namespace ouro::cli {
namespace {

double number(const Json& object, const char* group, const char* name) {
  const Json part = object.value(group, Json::object());
  return part.is_object() && part.contains(name) && part.at(name).is_number()
             ? part.at(name).get<double>()
             : 0.0;
}

std::string p99(const Json& node, const char* operation) {
  const double us = number(node.value("latency_us", Json::object()), operation, "p99");
  return us > 0 ? fmt::format("{:.1f} ms", us / 1000) : "-";
}

std::string bytes(const Json& node, const char* group, const char* name) {
  return size_text(static_cast<std::uint64_t>(number(node, group, name)));
}

std::string text_or_dash(const Json& node, const char* name) {
  const std::string text = node.value(name, "");
  return text.empty() ? "-" : text;
}

std::vector<std::string> row_of(const Json& node) {
  const std::string state = node.value("state", "?");
  const std::string share = fmt::format("{:.1f}%", node.value("share", 0.0) * 100);
  const std::string hints = fmt::format("{:.0f}", number(node, "hints", "count"));
  std::vector<std::string> row{node.at("name"),
                               state_word(node.value("degraded", false) ? state + ", slow" : state),
                               text_or_dash(node, "zone"), share, hints};
  if (node.value("stale", false)) {
    row.insert(row.end(), 7, "?");
    return row;
  }
  double operations = 0;
  for (const char* const kind : {"get", "put", "delete", "scan"})
    operations += number(node, "ops", kind);
  for (std::string cell : {fmt::format("{:.0f}", operations), p99(node, "get"), p99(node, "put"),
                           bytes(node, "disk", "free"), bytes(node, "memory", "resident"),
                           duration_text(node.value("uptime", 0.0)),
                           fmt::format("{:.0f}", number(node, "ops", "failed"))})
    row.push_back(std::move(cell));
  return row;
}

}  // namespace

std::string node_table(const Json& overview) {
  std::vector<std::vector<std::string>> rows{{"NODE", "STATE", "ZONE", "SHARE", "PENDING HINTS",
                                              "OPS/S", "GET P99", "PUT P99", "DISK FREE", "MEMORY",
                                              "UPTIME", "FAILED/S"}};
  for (const Json& node : overview.at("nodes")) rows.push_back(row_of(node));
  add_region_column(rows, overview.at("nodes"), "ZONE");
  return aligned(rows);
}

}  // namespace ouro::cli
