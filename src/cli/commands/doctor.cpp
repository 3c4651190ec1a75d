// `ouro doctor` and `ouro debug bundle`: what is wrong, and all that tells of it.
#include "api/monitoring/overview/advice_words.hpp"
#include "backup/emptied_destination.hpp"
#include "cli/commands/access_commands.hpp"
#include "cli/commands/balance_report.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/commands/encryption_commands.hpp"
#include "cli/commands/index_findings.hpp"
#include "cli/commands/region_report.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/tar.hpp"
#include "cli/terminal_text.hpp"
#include "net/disk/posix_file_system.hpp"
#include "net/os/secret_file.hpp"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <fstream>
#include <optional>
#include <utility>

namespace ouro::cli {
namespace {

enum class Grade { fine, warning, problem };

struct Finding {
  Grade grade = Grade::fine;
  std::string what;
  std::string fix{};
  std::string code{};       ///< Of the cluster's advice; empty for the checks of this command.
  bool is_verdict = false;  ///< It is printed first, whatever its grade.
};
using Findings = std::vector<Finding>;

struct DoctorArguments {
  Reach reach;
  std::string directory;
  std::string file = "ouro-debug.tar";
  bool with_keys = false;
  std::optional<unsigned> wait_seconds;
};

bool has_advice(const Json& overview, std::string_view code) {
  return std::ranges::any_of(overview.value("advice", Json::array()), [code](const Json& advice) {
    return advice.value("code", "") == code;
  });
}

/// Joins findings that differ only in the name of the node with which they begin.
void merge_nodes(const Json& overview, Findings& findings) {
  struct Shared {
    Finding finding;  // without the name
    std::vector<std::string> nodes;
  };
  std::vector<Shared> all;
  const Json nodes = overview.value("nodes", Json::array());
  for (Finding& finding : findings) {
    std::string node;
    for (const Json& each : nodes)
      if (std::string name = each.value("name", "");
          name.size() > node.size() && finding.what.starts_with(name + " "))
        node = std::move(name);
    finding.what.erase(0, node.size());
    auto same = std::ranges::find_if(all, [&finding](const Shared& shared) {
      return shared.finding.grade == finding.grade && shared.finding.what == finding.what &&
             shared.finding.fix == finding.fix && shared.finding.code == finding.code;
    });
    if (same == all.end()) same = all.insert(same, {std::move(finding), {}});
    if (!node.empty()) same->nodes.push_back(std::move(node));
  }
  findings.clear();
  for (Shared& shared : all) {
    shared.finding.what.insert(0, api::each_of(shared.nodes));
    findings.push_back(std::move(shared.finding));
  }
}

/// Warns of a failed request, unless the user lacks the grant.
bool can_check(std::string_view subject, const Result<client::Answer>& answer, Findings& findings) {
  if (answer && (answer->ok() || answer->status == 403)) return answer->ok();
  const std::string why =
      answer ? fmt::format("{} {}", answer->status, answer->detail) : answer.error().message;
  findings.push_back({Grade::warning, fmt::format("could not check {}: {}", subject, why),
                      "try again, or pass another node with --node"});
  return false;
}

void look_at_encryption(client::Client& client, const Reach& reach, const Json& overview,
                        Findings& findings) {
  const Result<client::Answer> answer = ask(client, reach, {"GET", "/v1/encryption"});
  if (!can_check("encryption", answer, findings)) return;
  for (const EncryptionFinding& found : encryption_findings(
           Json::parse(answer->body, nullptr, false), has_advice(overview, "master_key_missing")))
    findings.push_back({found.fix.empty() ? Grade::fine : Grade::warning, found.what, found.fix});
}

void look_at_access(client::Client& client, const Reach& reach, Findings& findings) {
  const Result<client::Answer> answer = ask(client, reach, {"GET", "/v1/auth/status"});
  if (!can_check("access control", answer, findings)) return;
  for (const AccessFinding& found : access_findings(Json::parse(answer->body, nullptr, false)))
    findings.push_back({found.fix.empty() ? Grade::fine : Grade::warning, found.what, found.fix});
}

void look_at_indexes(client::Client& client, const Reach& reach, Findings& findings) {
  const Result<client::Answer> answer = ask(client, reach, {"GET", "/v1/indexes"});
  if (!can_check("indexes", answer, findings)) return;
  const Json all = Json::parse(answer->body, nullptr, false);
  if (!all.is_object()) return;
  for (const Json& index : all.value("indexes", Json::array()))
    for (const IndexFinding& found : index_findings(index.value("bucket", ""), index))
      findings.push_back({Grade::warning, found.what, found.fix});
}

/// The first request makes the nodes measure their arcs, unless they have done so recently.
void look_at_balance(client::Client& client, const Reach& reach, const Json& overview,
                     Findings& findings) {
  if (!can_compare_nodes(overview)) return;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  Json arcs;
  for (std::chrono::milliseconds wait(20);; wait *= 2) {
    const Result<client::Answer> answer = ask(client, reach, {"GET", "/v1/arcs"});
    if (!can_check("data balance", answer, findings)) return;
    arcs = Json::parse(answer->body, nullptr, false);
    if (!arcs.is_object()) return;
    if (!is_measuring(arcs) || std::chrono::steady_clock::now() >= deadline) break;
    pause_for(wait);
  }
  for (const BalanceFinding& found : balance_findings(overview, arcs))
    findings.push_back({Grade::warning, found.what, found.fix});
}

/// A recent backup, and a follower that keeps up. Otherwise they are in the cluster's advice.
void look_at_backup(const Json& overview, Findings& findings) {
  const Json follower = overview.value("follower", Json());
  if (follower.is_object() && !has_advice(overview, "backup_follower_lags"))
    findings.push_back(
        {Grade::fine, fmt::format("the continuous backup to {} is at most {} behind",
                                  escaped(follower.value("destination", "")),
                                  duration_text(follower.value("lag_seconds", 0.0)))});
  const Json backup = overview.value("last_backup", Json());
  if (backup.is_object() && backup::has_emptied_mark(backup.value("id", ""))) {
    findings.push_back(
        {Grade::warning,
         fmt::format("the last backup went to {}, which was found empty although it had backups: "
                     "mount it and take a new one, or clear the record with ouro api DELETE "
                     "/v1/backup/last",
                     escaped(backup.value("destination", ""))),
         "ouro backup create DEST"});
    return;
  }
  if (!backup.is_object() || has_advice(overview, "backup_old")) return;
  findings.push_back({Grade::fine, fmt::format("the last backup, to {}, finished {} ago",
                                               escaped(backup.value("destination", "")),
                                               duration_text(backup.value("age_seconds", 0.0)))});
}

std::string replication_state(const Json& overview) {
  return overview.is_object() ? overview.value("replication", Json::object()).value("state", "")
                              : "";
}

/// Whether --wait has more to wait for. A node that does not respond may be starting.
bool may_become_full(const Result<client::Answer>& answer, std::string_view state) {
  if (!answer || !answer->ok()) return exit_code_of(answer, false) != denied;
  return state != "full";
}

/// Even without --wait, nodes that have just started, or whose repair is paused, get a moment to
/// compare their arcs.
Result<client::Answer> awaited_overview(client::Client& client, const DoctorArguments& arguments) {
  const auto deadline =
      std::chrono::steady_clock::now() + std::chrono::seconds(arguments.wait_seconds.value_or(3));
  Reach reach = arguments.reach;
  for (;; pause_for(std::chrono::milliseconds(250))) {
    if (arguments.wait_seconds) {  // a node that hangs must not extend the wait
      const auto left =
          std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
      reach.timeout_ms = static_cast<unsigned>(std::min<std::int64_t>(
          arguments.reach.timeout_ms, std::max<std::int64_t>(left.count(), 1000)));
    }
    Result<client::Answer> answer = ask(client, reach, {"GET", "/v1/overview"});
    const std::string state =
        answer ? replication_state(Json::parse(answer->body, nullptr, false)) : "";
    const bool waits = arguments.wait_seconds ? may_become_full(answer, state) : state == "unknown";
    if (!waits || std::chrono::steady_clock::now() >= deadline) return answer;
  }
}

/// The advice that follows it has the remedies for replicas that are down or unavailable.
Finding verdict_finding(const Json& overview) {
  const std::string state = replication_state(overview);
  Finding verdict{.what = overview.value("replication", Json::object()).value("sentence", ""),
                  .is_verdict = true};
  if (state == "behind" || state == "rebuilding" || state == "unknown")
    verdict.fix = "ouro repair status";
  if (state == "unavailable")
    verdict.grade = Grade::problem;
  else if (state == "down" || !verdict.fix.empty())
    verdict.grade = Grade::warning;
  return verdict;
}

/// What the cluster itself advises.
void look_at_cluster(client::Client& client, const DoctorArguments& arguments, Findings& findings) {
  const Reach& reach = arguments.reach;
  const Result<client::Answer> answer = awaited_overview(client, arguments);
  if (!answer || !answer->ok()) {
    const std::string why = answer ? answer->detail : answer.error().message;
    if (const std::string hint = access_hint(answer); !hint.empty())
      findings.push_back({Grade::problem, "no access to the cluster: " + why, hint});
    else if (answer && answer->code == "starting")
      findings.push_back({Grade::problem, "the node serves only probes: " + why,
                          "pass another node with --node to examine the cluster"});
    else
      findings.push_back({Grade::problem, "no node responded: " + why,
                          "start a node, or pass --node to connect to another; a node that runs "
                          "but has not joined its cluster yet logs what it waits for"});
    return;
  }
  const Json overview = Json::parse(answer->body, nullptr, false);
  if (!overview.is_object()) return;
  if (overview.contains("replication")) findings.push_back(verdict_finding(overview));
  for (const Json& advice : overview.value("advice", Json::array()))
    if (!advice.contains("caused_by"))
      findings.push_back(
          {advice.value("severity", "") == "critical" ? Grade::problem : Grade::warning,
           advice.value("text", ""), advice.value("fix", ""), advice.value("code", "")});
  if (arguments.wait_seconds && replication_state(overview) != "full")
    findings.push_back(
        {Grade::problem,
         fmt::format("the cluster is not fully replicated after {} s", *arguments.wait_seconds)});
  if (std::string lag = lag_summary(overview); !lag.empty() && !has_advice(overview, "region_lag"))
    findings.push_back({Grade::fine, std::move(lag)});
  look_at_backup(overview, findings);
  look_at_balance(client, reach, overview, findings);
  look_at_indexes(client, reach, findings);
  look_at_access(client, reach, findings);
  look_at_encryption(client, reach, overview, findings);
  merge_nodes(overview, findings);
}

void look_at_limits(Findings& findings) {
  constexpr rlim_t files_wanted = 4096;
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) != 0) return;
  files.rlim_cur = files.rlim_max;  // a node raises its soft limit at start
  if (files.rlim_cur >= files_wanted)
    findings.push_back({Grade::fine, fmt::format("a node started from this shell may open {} files",
                                                 files.rlim_cur)});
  else
    findings.push_back(
        {Grade::warning,
         fmt::format("a node started from this shell may open only {} files", files.rlim_cur),
         "raise the limit with ulimit -n 65536, or with LimitNOFILE= in the systemd unit"});
}

/// Synced writes decide how fast acknowledged writes can be.
void look_at_disk(const std::string& directory, Findings& findings) {
  constexpr int rounds = 20;
  constexpr double slow_ms = 20;
  net::PosixFileSystem files;
  const std::string path = directory + "/ouro-doctor.tmp";
  const auto began = std::chrono::steady_clock::now();
  Status written;
  for (int i = 0; i < rounds && written; ++i)
    written = replace_file(files, path, std::string(4096, 'd'));
  const double ms =
      std::chrono::duration<double, std::milli>(std::chrono::steady_clock::now() - began).count() /
      rounds;
  static_cast<void>(files.remove(path));
  if (!written) {
    findings.push_back({Grade::problem,
                        "cannot write to " + directory + ": " + written.error().message,
                        "the data directory must belong to the user that runs ouro"});
    return;
  }
  const std::string what =
      fmt::format("writing and syncing a small file takes {:.1f} ms in {}", ms, directory);
  if (ms < slow_ms)
    findings.push_back({Grade::fine, what});
  else
    findings.push_back(
        {Grade::warning, what, "slow syncs delay writes: use a faster disk for --data-dir"});
}

int doctor(const DoctorArguments& arguments) {
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  Findings findings;
  look_at_cluster(*client, arguments, findings);
  look_at_limits(findings);
  if (!arguments.directory.empty()) look_at_disk(arguments.directory, findings);
  std::ranges::stable_sort(findings, std::ranges::greater{}, [](const Finding& finding) {
    return std::pair(finding.is_verdict, finding.grade);
  });
  constexpr std::array names{"ok", "warning", "problem"};
  Json document = Json::array();
  for (const Finding& finding : findings) {
    const std::string grade = names.at(static_cast<std::size_t>(finding.grade));
    document.push_back(
        {{"grade", grade}, {"what", finding.what}, {"fix", finding.fix}, {"code", finding.code}});
    if (arguments.reach.json) continue;
    print_text(state_word(grade) + std::string(9 - grade.size(), ' ') + escaped(finding.what) +
               (finding.code.empty() ? "" : " [" + escaped(finding.code) + "]") + "\n");
    if (!finding.fix.empty()) print_text("         " + escaped(finding.fix) + "\n");
  }
  if (arguments.reach.json) print_text(document.dump(2) + "\n");
  return std::ranges::count(findings, Grade::problem, &Finding::grade) > 0 ? failed : done;
}

int bundle(const DoctorArguments& arguments) {
  std::vector<std::string> targets{"/v1/overview",  "/v1/cluster", "/v1/ring",
                                   "/v1/transfers", "/v1/hints",   "/v1/anti-entropy",
                                   "/v1/buckets",   "/v1/config",  "/v1/history",
                                   "/v1/workers",   "/metrics"};
  if (arguments.with_keys) targets.insert(targets.end(), {"/v1/slow", "/v1/hot-keys"});
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  std::string archive;
  std::size_t answered = 0;
  for (const std::string& target : targets) {
    const Result<client::Answer> answer = ask(*client, arguments.reach, {"GET", target});
    if (target == targets.front() && exit_code_of(answer, false) == denied)
      return tell_failure(answer, false);
    std::string name = "ouro-debug" + target + (target == "/metrics" ? ".txt" : ".json");
    answered += answer && answer->ok() ? 1 : 0;
    append_to_tar(archive, name, answer ? answer->body : answer.error().message);
  }
  end_tar(archive);
  if (answered == 0) {
    say_error("cannot collect diagnostics: no node responded",
              "pass --node to connect to another node");
    return unavailable;
  }
  const Status written =
      net::write_credential_file(arguments.file, archive, net::FileAccess::owner);
  if (!written) return tell_failure(written.error(), false);
  say(fmt::format("wrote {} of {} documents to {}; the archive contains no values{}", answered,
                  targets.size(), arguments.file, arguments.with_keys ? "" : " and no keys"));
  return done;
}

}  // namespace

void add_doctor(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<DoctorArguments>();
  CLI::App& command =
      add_command(app, "doctor", "Diagnose problems and suggest fixes",
                  "  ouro doctor\n  ouro doctor --wait 60\n  ouro doctor --data-dir /var/lib/ouro");
  command.add_option("--data-dir", arguments->directory, "Also check this local data directory")
      ->type_name("DIR");
  command
      .add_option("--wait", arguments->wait_seconds,
                  "First wait until the cluster is fully replicated, and fail if it is not")
      ->type_name("SECONDS")
      ->check(CLI::Range(0, 86'400));
  add_nodes(command, arguments->reach);
  command.add_flag("--json", arguments->reach.json, "Print JSON");
  on_chosen(command, chosen, [arguments] { return doctor(*arguments); });
}

void add_bundle(CLI::App& debug, Chosen& chosen) {
  const auto arguments = std::make_shared<DoctorArguments>();
  CLI::App& command = add_command(debug, "bundle", "Collect cluster diagnostics into one archive",
                                  "  ouro debug bundle --file report.tar");
  command.add_option("--file", arguments->file)->capture_default_str();
  command.add_flag("--with-keys", arguments->with_keys,
                   "Include diagnostics that contain key names: slow requests, hot keys");
  add_nodes(command, arguments->reach);
  on_chosen(command, chosen, [arguments] { return bundle(*arguments); });
}

}  // namespace ouro::cli
