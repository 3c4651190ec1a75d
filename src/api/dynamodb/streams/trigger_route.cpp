// PUT and DELETE /v1/triggers/{bucket}/{key}: the report of the trigger with that checkpoint.
#include "api/admin/cluster_problem.hpp"
#include "api/admin/metadata_change.hpp"
#include "api/http/authorize.hpp"
#include "api/http/json_reader.hpp"
#include "api/http/respond.hpp"
#include "api/http/routes.hpp"
#include "cluster/state/tables.hpp"
#include "runtime/coroutine.hpp"
#include "strong/model/plan.hpp"
#include "strong/service.hpp"

#include <algorithm>
#include <chrono>

namespace ouro::api {
namespace {

constexpr Duration trigger_catch_up_time = std::chrono::seconds(5);
constexpr Duration dead_letter_count_time = std::chrono::seconds(3);
constexpr std::size_t dead_letter_keys_max = 1000;

std::optional<Problem> problem_with_trigger_key(const std::string& key) {
  if (std::ranges::count(key, '/') == 2 && !strong::check_lock_name(key)) return std::nullopt;
  return Problem(422, "refused", "a trigger's key must be BUCKET/TABLE/NAME, and valid for a lock");
}

/// A report names a table, so only a reader of that table's stream may make it.
std::optional<Problem> problem_with_reporter(const Call& call, bool is_new) {
  const std::string& key = call.name.key;
  if (auto problem = problem_with_trigger_key(key)) return problem;
  const std::string bucket = key.substr(0, key.find('/'));
  const std::string table = key.substr(0, key.rfind('/')).substr(bucket.size() + 1);
  if (auto denial = check_key(call, Verb::history, bucket, table + '/')) return denial;
  if (is_new && !cluster::find_table(call.services.metadata.view()->tables(bucket), table))
    return Problem(422, "refused", "bucket " + bucket + " has no table " + table);
  return std::nullopt;
}

Checked<cluster::TriggerReport> read_trigger_report(const Call& call) {
  constexpr WallTime second = 1'000'000;
  JsonReader reader(call.request.body.view());
  const bool has_lag = reader.has("lag_seconds");
  const std::uint64_t lag = has_lag ? reader.number("lag_seconds") : 0;
  if (auto problem = reader.problem()) return *std::move(problem);
  const auto state = call.services.administration.state();
  const auto previous = std::ranges::find_if(state->triggers, [&call](const auto& each) {
    return each.bucket == call.name.bucket && each.key == call.name.key;
  });
  const bool is_new = previous == state->triggers.end();
  if (auto problem = problem_with_reporter(call, is_new)) return *std::move(problem);
  // A trigger that fails at every start must not reset its lag.
  if (!is_new && !has_lag) return *previous;
  const WallTime now = call.services.clock.wall();
  if (!is_new && previous->reported_us / second == now / second)
    return problem_of(Error{ErrorCode::busy, "a trigger may report once a second"}, false);
  return cluster::TriggerReport{call.name.bucket, call.name.key,
                                now - std::min(lag, now / second) * second, now,
                                is_new ? 0 : previous->dead_letters};
}

/// The node counts, because a trigger needs no permission to list. Nothing if the checkpoint's
/// bucket cannot be listed now.
Task<std::optional<std::uint64_t>> count_dead_letters(const Call& call) {
  const strong::Target target{call.name.bucket, call.services.clock.now() + dead_letter_count_time};
  strong::List list{.prefix = call.name.key + "/dead/", .limit = dead_letter_keys_max};
  std::uint64_t letters = 0;
  for (bool more = true; more;) {
    const strong::Outcome<strong::Listing> page = co_await call.services.strong.list(target, list);
    if (!page) co_return std::nullopt;
    // The later parts of a large letter have a suffix such as ".01".
    for (const strong::Listed& item : page->items)
      if (item.key.find('.', list.prefix.size()) == std::string::npos) ++letters;
    more = page->more && page->items.size() < list.limit;
    list.limit -= page->items.size();
    list.cursor = page->cursor;
  }
  co_return letters;
}

}  // namespace

Task<HttpResponse> serve_trigger_report(Call call) {
  const bool removes = call.request.head.method == HttpMethod::del;
  Checked<cluster::TriggerReport> report = cluster::TriggerReport{call.name.bucket, call.name.key};
  if (!removes)
    report = read_trigger_report(call);
  else if (auto problem = problem_with_trigger_key(call.name.key))
    report = *std::move(problem);
  if (!report) co_return problem_response(report.error(), call.asked);
  if (!removes) {
    const std::optional<std::uint64_t> letters = co_await count_dead_letters(call);
    report->dead_letters = letters.value_or(report->dead_letters);
  }
  cluster::CommandBody command = cluster::RecordTrigger{*std::move(report), removes};
  const Result<cluster::Applied> applied = co_await carry_out(call, std::move(command));
  if (!applied) co_return problem_response(problem_of(applied.error(), true), call.asked);
  // A report has no epoch of its own, so carry_out() has not waited for this node to apply it.
  const Instant deadline = call.services.clock.now() + trigger_catch_up_time;
  const Status visible = co_await call.services.administration.catch_up(deadline);
  if (!visible) co_return problem_response(problem_of(visible.error(), true), call.asked);
  co_return new_response(204, call.asked);
}

}  // namespace ouro::api
