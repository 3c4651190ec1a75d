#include "api/data/watch_request.hpp"

#include "api/data/kv_terms.hpp"
#include "runtime/timestamp.hpp"

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr unsigned timeout_ms_max = 600'000;
constexpr Duration begin_time = 5s;
constexpr Duration brief_timeout = 1s;

std::optional<Problem> read_one(const std::string& name, const std::string& value,
                                WatchTerms& terms) {
  if (name == "prefix") terms.watch.prefix = value;
  if (name == "since") terms.watch.since = value;
  if (name == "feed") {
    terms.long_poll = value == "longpoll";
    if (!terms.long_poll && value != "sse") return bad_parameter("feed must be sse or longpoll");
  }
  if (name == "values") return read_flag(name, value, terms.watch.values);
  if (name == "old") return read_flag(name, value, terms.watch.old);
  if (name == "marks") return read_flag(name, value, terms.watch.marks);
  if (name == "timeout") return read_timeout(value, timeout_ms_max, terms.timeout);
  return std::nullopt;
}

/// No cursor has a colon, or begins like a date.
bool resembles_time(std::string_view since) {
  return since.find(':') != since.npos ||
         (since.find_first_not_of("0123456789") == 4 && since[4] == '-');
}

}  // namespace

Checked<WatchTerms> read_watch(const Call& call) {
  WatchTerms terms;
  terms.watch.bucket = call.name.bucket;
  terms.watch.deadline = call.request.received + begin_time;
  terms.timeout = 55s;  // proxies commonly give up on a silent request after 60 s
  for (const auto& [name, value] : call.query)
    if (auto problem = read_one(name, value, terms)) return *std::move(problem);
  const std::string_view last = call.request.head.field("Last-Event-ID");
  if (!last.empty()) terms.watch.since = last;
  if (resembles_time(terms.watch.since)) {
    terms.watch.since_time = parse_rfc3339(terms.watch.since);
    if (!terms.watch.since_time)
      return bad_parameter(
          "a time as since needs a UTC offset, as in 2027-01-05T14:00:00Z; write + as %2B");
  }
  terms.watch.brief = terms.long_poll && terms.timeout < brief_timeout;
  return terms;
}

}  // namespace ouro::api
