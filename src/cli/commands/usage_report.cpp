#include "cli/commands/usage_report.hpp"

#include "base/text.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

namespace ouro::cli {

Json fetch_usage(client::Client& client, const Reach& reach, std::size_t limit) {
  const Result<client::Answer> answer =
      ask(client, reach, {"GET", fmt::format("/v1/usage?limit={}", limit)});
  if (answer && answer->ok())
    if (Json usage = Json::parse(answer->body, nullptr, false); usage.is_object()) return usage;
  if (!answer || answer->status != 403)
    say("warning: usage is not shown, because the node did not report it");
  return Json::object();
}

std::vector<std::string> rate_headings() { return {"REQ/S", "IN/S", "OUT/S", "ERRORS/S"}; }

std::vector<std::string> rate_cells(const Json& entry) {
  return {fmt::format("{:.0f}", entry.value("requests_per_second", 0.0)),
          size_cell(entry, "received_bytes_per_second"), size_cell(entry, "sent_bytes_per_second"),
          fmt::format("{:.1f}", entry.value("errors_per_second", 0.0))};
}

std::string size_cell(const Json& entry, const char* field) {
  return entry.contains(field) ? size_text(entry.at(field).get<std::uint64_t>()) : "-";
}

std::string usage_tables(const Json& usage) {
  std::string text;
  for (const bool buckets : {true, false}) {
    std::vector<std::vector<std::string>> rows{{buckets ? "BUCKET" : "USER"}};
    if (buckets) rows.back().insert(rows.back().end(), {"STORED", "QUOTA"});
    std::ranges::move(rate_headings(), std::back_inserter(rows.back()));
    rows.back().emplace_back("DELAYED/S");
    for (const Json& entry : usage.value(buckets ? "buckets" : "users", Json::array())) {
      std::vector<std::string> row{entry.value("name", "")};
      if (buckets)
        row.insert(row.end(), {size_cell(entry, "stored_bytes"), size_cell(entry, "quota")});
      std::ranges::move(rate_cells(entry), std::back_inserter(row));
      row.push_back(fmt::format("{:.0f}", entry.value("delayed_per_second", 0.0)));
      rows.push_back(std::move(row));
    }
    if (rows.size() > 1) text.append("\n").append(aligned(rows));
  }
  return text;
}

std::optional<std::uint64_t> parse_byte_size(std::string_view text) {
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const std::optional<std::uint64_t> count = parse_integer<std::uint64_t>(text.substr(0, digits));
  const std::string_view unit = text.substr(digits);
  if (!count || unit.empty() || unit == "B") return count;
  const std::size_t power =
      std::string_view("KMGTP").find(unit.front() == 'k' ? 'K' : unit.front());
  const bool binary = unit.substr(1) == "iB";
  if (power == std::string_view::npos || (!binary && unit.substr(1) != "B")) return std::nullopt;
  std::uint64_t factor = 1;
  for (std::size_t i = 0; i <= power; ++i) factor *= binary ? 1024 : 1000;
  if (*count > std::numeric_limits<std::uint64_t>::max() / factor) return std::nullopt;
  return *count * factor;
}

}  // namespace ouro::cli
