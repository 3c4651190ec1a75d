#include "cli/commands/access_report.hpp"

#include "cli/commands/usage_report.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace ouro::cli {
namespace {

using AccessRows = std::vector<std::vector<std::string>>;

std::string rate_limits_text(const Json& user) {
  std::string text = user.contains("rate_limit") ? user.at("rate_limit").dump() + "/s" : "";
  if (user.contains("byte_rate_limit"))
    text += fmt::format("{}{}/s", text.empty() ? "" : ", ", size_cell(user, "byte_rate_limit"));
  return text.empty() ? "-" : text;
}

}  // namespace

std::string access_list(const Json& strings) {
  const auto all = strings.get<std::vector<std::string>>();
  return all.empty() ? "-" : fmt::format("{}", fmt::join(all, ","));
}

std::string grant_text(const Json& grant) {
  std::string text = access_list(grant.at("verbs"));
  if (grant.contains("bucket")) text += ":" + grant.at("bucket").get<std::string>();
  if (grant.contains("prefix_base64")) return text + "/ base64 " + grant.value("prefix_base64", "");
  const std::string prefix = grant.value("prefix", "");
  return prefix.empty() ? text : text + "/" + prefix;
}

std::string role_table(const Json& roles) {
  AccessRows rows{{"ROLE", "GRANT"}};
  for (const Json& role : roles) {
    const std::string name =
        role.at("name").get<std::string>() + (role.value("builtin", false) ? " (built in)" : "");
    if (role.at("grants").empty()) rows.push_back({name, "-"});
    for (const Json& grant : role.at("grants")) rows.push_back({name, grant_text(grant)});
  }
  return aligned(rows);
}

std::string user_table(const Json& users) {
  AccessRows rows{{"USER", "ROLES", "RATE LIMIT"}};
  for (const Json& user : users)
    rows.push_back({user.at("name").get<std::string>(), access_list(user.at("roles")),
                    rate_limits_text(user)});
  return aligned(rows);
}

std::string token_table(const Json& document) {
  AccessRows rows{{"ID", "USER", "CREATED", "EXPIRES"}};
  for (const Json& token : document.at("tokens"))
    rows.push_back({token.value("id", ""), token.value("user", ""), token.value("created", ""),
                    token.value("expires", "never")});
  return aligned(rows);
}

std::string whoami_text(const Json& document) {
  const Json& user = document.at("user");
  AccessRows rows{{"user", user.is_null() ? "-" : user.get<std::string>()},
                  {"mode", document.value("mode", "")},
                  {"via", document.value("via", "")}};
  for (const char* const name : {"token_id", "certificate_key", "expires"})
    if (document.contains(name)) rows.push_back({name, document.value(name, "")});
  rows.push_back({"roles", access_list(document.at("roles"))});
  for (const Json& grant : document.at("grants")) rows.push_back({"grant", grant_text(grant)});
  return aligned(rows);
}

std::string access_status_table(const Json& document) {
  return node_rows(
      document, {"AUTH", "REVISION", "GRANTS", "ANONYMOUS REQUESTS"}, [](const Json& node) {
        return AccessRows{{node.value("mode", ""), node.at("revision").dump(),
                           node.value("grants", "-"), node.at("anonymous_requests").dump()}};
      });
}

}  // namespace ouro::cli
