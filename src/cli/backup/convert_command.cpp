#include "cli/backup/convert_command.hpp"

#include "api/http/value_meta.hpp"
#include "backup/operations/convert.hpp"
#include "cli/backup/backup_commands.hpp"
#include "cli/backup/backup_report.hpp"
#include "cli/backup/process_environment.hpp"
#include "cli/exit_code.hpp"
#include "cli/plural.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <optional>
#include <vector>

namespace ouro::cli {
namespace {

using ConvertOutcome = backup::ConvertReport::Outcome;

double conversion_seconds(Duration time) { return std::chrono::duration<double>(time).count(); }

/// The properties that get another value.
Json converted_properties(const backup::ConversionState& plan) {
  Json changed = Json::object();
  if (plan.target.empty()) return changed;
  const Json original = Json::parse(plan.original), target = Json::parse(plan.target);
  for (const auto& [name, value] : target.items())
    if (!original.contains(name) || original.at(name) != value) changed[name] = value;
  return changed;
}

std::vector<std::string> conversion_plan_lines(const backup::ConvertReport& report, bool aborts) {
  const backup::ConversionState& plan = report.plan;
  if (aborts)
    return {"bucket " + plan.bucket.name + " returns to its properties before the conversion"};
  const Json changed = converted_properties(plan);
  std::string properties;
  for (const auto& [name, value] : changed.items())
    properties += fmt::format(" {}={}", name,
                              escaped(value.is_string() ? value.get<std::string>() : value.dump()));
  std::vector<std::string> lines{
      fmt::format("bucket {} ({}, {}) gets{}", plan.bucket.name, with_noun(report.keys, "key"),
                  size_text(report.bytes), properties),
      "requests fail with the retryable 503 restoring for about " +
          duration_text(conversion_seconds(report.estimate)),
      "earlier ETags, contexts and cursors end, and retries of earlier writes get attempt_too_old"};
  if (!plan.rejected_options.empty())
    lines.push_back(fmt::format("the new bucket rejects these request options: {}",
                                fmt::join(plan.rejected_options, " ")));
  if (plan.phase != backup::ConversionState::Phase::planned)
    lines.emplace_back("this continues an unfinished conversion");
  return lines;
}

std::string conversion_report_json(const backup::ConvertReport& report) {
  constexpr std::array outcomes{"unchanged", "planned", "blocked", "converted", "aborted"};
  Json obstacles = Json::array();
  for (const backup::Obstacle& each : report.obstacles)
    obstacles.push_back(Json{{"code", each.code},
                             {"count", each.count},
                             {"examples", each.examples},
                             {"remedy", each.remedy}});
  const Json document{{"bucket", report.plan.bucket.name},
                      {"outcome", outcomes.at(static_cast<std::size_t>(report.outcome))},
                      {"changes", converted_properties(report.plan)},
                      {"keys", report.keys},
                      {"bytes", report.bytes},
                      {"estimated_seconds", conversion_seconds(report.estimate)},
                      {"locked_seconds", conversion_seconds(report.locked)},
                      {"rejected_options", report.plan.rejected_options},
                      {"obstacles", obstacles}};
  return document.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

std::string conversion_report_text(const backup::ConvertReport& report, bool aborts) {
  const std::string& bucket = report.plan.bucket.name;
  switch (report.outcome) {
    case ConvertOutcome::unchanged:
      return bucket + (aborts ? " has no unfinished conversion" : " already has these properties") +
             "; nothing was changed\n";
    case ConvertOutcome::planned:
      return fmt::format("{}\ndry run: nothing was changed\n",
                         fmt::join(conversion_plan_lines(report, aborts), "\n"));
    case ConvertOutcome::converted:
      return fmt::format("{} was converted: {}, locked for {}\n", bucket,
                         with_noun(report.keys, "key"),
                         duration_text(conversion_seconds(report.locked)));
    case ConvertOutcome::aborted:
      return "the conversion of " + bucket + " was aborted\n";
    case ConvertOutcome::blocked:
      break;
  }
  std::string text;
  for (const backup::Obstacle& obstacle : report.obstacles) {
    text += fmt::format("{}: {}\n", obstacle.problem, obstacle.count);
    for (const std::string& example : obstacle.examples) text += "  " + escaped(example) + "\n";
    if (obstacle.count > obstacle.examples.size()) text += "  ...\n";
    text += "remedy: " + obstacle.remedy + "\n";
  }
  return text;
}

}  // namespace

int run_conversion(const ConvertArguments& arguments) {
  const auto nodes = backup_cluster(arguments.reach);
  if (!nodes) return print_backup_error(nodes.error());
  const bool aborts = arguments.changes.empty();
  const bool can_ask = is_terminal(STDIN_FILENO);
  const std::string question = "Convert " + arguments.bucket + "?";
  ProcessEnvironment process;
  backup::ConvertOptions options{arguments.bucket, arguments.changes, arguments.workers};
  options.rendered_meta = api::without_stored_digest;
  options.may_start = [&](const backup::ConvertReport& checked) {
    if (arguments.dry_run) return false;
    for (const std::string& line : conversion_plan_lines(checked, aborts)) process.notify(line);
    return aborts || arguments.yes || (can_ask && process.confirm(question));
  };
  std::optional<Result<backup::ConvertReport>> result;
  process.run(nullptr, [&] { result.emplace(backup::convert_bucket(**nodes, process, options)); });
  if (!*result) return print_backup_error(result->error());
  const backup::ConvertReport& report = **result;
  if (report.outcome == ConvertOutcome::planned && !arguments.dry_run) {
    if (!can_ask) return refusal(question).value_or(failed);
    say("nothing was changed");
    return failed;
  }
  print_text(arguments.reach.json ? conversion_report_json(report)
                                  : conversion_report_text(report, aborts));
  if (report.outcome != ConvertOutcome::blocked) return done;
  const bool resumed = report.plan.phase != backup::ConversionState::Phase::planned;
  say_error("bucket " + arguments.bucket + " cannot be converted as it is; nothing was changed",
            resumed ? "unlock it with --abort, apply the remedies, and repeat the command"
                    : "apply the remedies, and repeat the command");
  return conflict;
}

}  // namespace ouro::cli
