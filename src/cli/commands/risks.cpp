#include "cli/commands/risks.hpp"

#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"

#include <string>

namespace ouro::cli {
namespace {

/// The request itself will be rejected too.
bool is_final_rejection(const client::Answer& answer) {
  return answer.status == 400 || answer.status == 401 || answer.status == 403 ||
         answer.status == 404 || answer.status == 422;
}

/// A script proceeds in any case, and the request then reports its own failure.
bool report_unknown_risks(const std::string& reason) {
  if (is_terminal(standard_input))
    say("warning: cannot check what this command puts at risk: " + escaped(reason));
  return true;
}

}  // namespace

bool show_risks(const Reach& reach, Request request) {
  if (reach.curl) return false;
  // The request itself reports any failure.
  Result<client::Client> client = client_for(reach);
  if (!client) return false;
  request.target += !request.target.contains('?') ? '?' : '&';
  request.target += "dry_run=warnings";
  const Result<client::Answer> answer = ask(*client, reach, request);
  if (!answer) return report_unknown_risks(answer.error().message);
  if (is_final_rejection(*answer)) return false;
  if (!answer->ok()) return report_unknown_risks("status " + std::to_string(answer->status));
  const Json document = Json::parse(answer->body, nullptr, false);
  if (!document.is_object() || !document.contains("warnings"))
    return report_unknown_risks("cannot parse the node's response");
  for (const Json& warning : document.at("warnings"))
    if (warning.is_string()) say_warning(warning.get<std::string>());
  return !document.at("warnings").empty();
}

std::optional<int> confirm_risks(const Reach& reach, const Request& request, bool yes) {
  if (!show_risks(reach, request) || yes || !is_terminal(standard_input)) return std::nullopt;
  return refusal("Continue?");
}

}  // namespace ouro::cli
