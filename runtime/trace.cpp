#include "runtime/trace.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <cstddef>

namespace ouro {
namespace {

constexpr std::size_t version_0_size = 55;
constexpr std::size_t state_size_max = 512, state_members_max = 32;

/// Lower-case digits only, as the standard wants them.
std::optional<std::uint64_t> hex_at(std::string_view text, std::size_t at, std::size_t size) {
  const std::string_view digits = text.substr(at, size);
  return is_lower_hex(digits) ? parse_integer<std::uint64_t>(digits, 16) : std::nullopt;
}

}  // namespace

std::optional<TraceContext> parse_traceparent(std::string_view text) {
  if (text.size() < version_0_size) return std::nullopt;
  if (text[2] != '-' || text[35] != '-' || text[52] != '-') return std::nullopt;
  const auto version = hex_at(text, 0, 2), flags = hex_at(text, 53, 2);
  const auto high = hex_at(text, 3, 16), low = hex_at(text, 19, 16), span = hex_at(text, 36, 16);
  if (!version || !flags || !high || !low || !span || *version == 0xff) return std::nullopt;
  const bool longer = text.size() > version_0_size;
  if (longer && (*version == 0 || text[version_0_size] != '-')) return std::nullopt;
  const TraceContext context{*high, *low, *span, (*flags & 1) != 0};
  if (!context.known() || context.span == 0) return std::nullopt;
  return context;
}

std::string traceparent(const TraceContext& context) {
  return "00-" + to_hex(context.high) + to_hex(context.low) + "-" + to_hex(context.span) +
         (context.sampled ? "-01" : "-00");
}

bool is_tracestate(std::string_view text) {
  const auto printable = [](char c) { return c >= ' ' && c <= '~'; };
  return !text.empty() && text.size() <= state_size_max && std::ranges::all_of(text, printable) &&
         text.find('=') != text.npos &&
         static_cast<std::size_t>(std::ranges::count(text, ',')) < state_members_max;
}

std::string trace_id(const TraceContext& context) {
  return to_hex(context.high) + to_hex(context.low);
}

}  // namespace ouro
