// `ouro security`: creates a cluster's CA and first credentials, and issues certificates. Offline.
#include "base/shell_words.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/exit_code.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"
#include "server/tls/security_directory.hpp"

#include <fmt/format.h>

namespace ouro::cli {
namespace {

struct SecurityArguments {
  std::string dir = "./ouro-security";
  std::string secrets_from;
  std::string name;
  std::vector<std::string> hosts;
  int days = 0;
  bool json = false;

  std::chrono::days lifetime() const { return std::chrono::days(days); }
};

int report_security_files(const SecurityArguments& arguments, const Status& status,
                          const Json& files, const std::string& text) {
  if (!status) {
    say_error(status.error().message, "");
    return failed;
  }
  print_text(fmt::format(
      "{}\n", arguments.json ? files.dump(-1, ' ', false, Json::error_handler_t::replace) : text));
  return done;
}

int run_security_init(const SecurityArguments& arguments) {
  const server::SecurityDirectory directory(arguments.dir);
  const std::string ca = directory.file(server::security_files::ca_certificate);
  const std::string ca_key = directory.file(server::security_files::ca_key);
  const std::string token = directory.file(server::security_files::admin_token);
  const std::string master_key = directory.file(server::security_files::master_key);
  const Status created = directory.initialize(arguments.lifetime(), arguments.secrets_from);
  Json files{{"ca_file", ca}, {"ca_key_file", ca_key}};
  std::vector<std::vector<std::string>> rows{{"FILE", "PURPOSE"},
                                             {ca, "clients verify nodes with it (--ca-file)"},
                                             {ca_key, "signs certificates; keep it off the nodes"}};
  const bool is_new = arguments.secrets_from.empty();
  if (server::path_is_taken(token)) {
    files["admin_token_file"] = token;
    rows.push_back({token, is_new ? "the first admin token (--token-file)" : "copied"});
  }
  if (server::path_is_taken(master_key)) {
    files["master_key_file"] = master_key;
    rows.push_back(
        {master_key, is_new ? "encrypts data at rest; keep a copy in a safe place" : "copied"});
  }
  const char* const caveat =
      is_new ? "\nThe token and the key are for a new cluster. To replace the CA of an existing "
               "one, use --secrets-from."
             : "";
  return report_security_files(arguments, created, files,
                               aligned(rows) + caveat + "\nNext, for each node: " +
                                   shell_command({"ouro", "security", "node", "NAME", "--host",
                                                  "ADDRESS", "--dir", arguments.dir}));
}

int run_security_node(const SecurityArguments& arguments) {
  const server::SecurityDirectory directory(arguments.dir);
  const std::string target = directory.node_dir(arguments.name);
  const bool renews = directory.has_node(arguments.name);
  const char* const next =
      renews ? "Copy node.crt, node.key and ca.crt to the node. It reloads them without a restart."
             : "Copy the directory to the node, and start it with ouro serve --security-dir DIR.";
  const Status issued = directory.issue_node(arguments.name, arguments.hosts, arguments.lifetime());
  if (issued && !renews &&
      !server::path_is_taken(
          server::SecurityDirectory(target).file(server::security_files::master_key)))
    say(
        fmt::format("warning: there is no {}, so a new node will not encrypt its data: copy the "
                    "master key to {}, or set encryption_key_command",
                    directory.file(server::security_files::master_key), target));
  return report_security_files(arguments, issued, {{"security_dir", target}},
                               fmt::format("Wrote a new key and certificate for {} to {}\n{}",
                                           arguments.name, escaped(target), next));
}

int run_security_client(const SecurityArguments& arguments) {
  const server::SecurityDirectory directory(arguments.dir);
  const std::string certificate = directory.client_certificate(arguments.name);
  const std::string key = directory.client_key(arguments.name);
  return report_security_files(
      arguments, directory.issue_client(arguments.name, arguments.lifetime()),
      {{"cert_file", certificate}, {"key_file", key}},
      fmt::format("Wrote {} and {}\nThey authenticate as user {}, which must exist in the cluster.",
                  certificate, key, arguments.name));
}

std::shared_ptr<SecurityArguments> add_security_options(CLI::App& command, Chosen& chosen,
                                                        std::chrono::days lifetime,
                                                        int (*run)(const SecurityArguments&)) {
  auto arguments = std::make_shared<SecurityArguments>();
  arguments->days = static_cast<int>(lifetime.count());
  command.add_option("--dir", arguments->dir, "Directory of the CA")
      ->type_name("DIR")
      ->capture_default_str();
  command.add_option("--days", arguments->days, "Validity of the certificate in days")
      ->check(CLI::Range(1, 36'500))
      ->capture_default_str();
  command.add_flag("--json", arguments->json, "Print the paths as JSON");
  on_chosen(command, chosen, [arguments, run] { return run(*arguments); });
  return arguments;
}

}  // namespace

void add_security(CLI::App& app, Chosen& chosen) {
  CLI::App& group =
      add_command(app, "security", "Create a CA, the first admin token and certificates",
                  "  ouro security init                         once for a cluster\n"
                  "  ouro security node n1 --host 10.0.0.1      once for each node, and to renew\n"
                  "  ouro serve --security-dir ouro-security/nodes/n1 --bind 10.0.0.1");
  group.require_subcommand(1);

  CLI::App& init =
      add_command(group, "init", "Create the CA, the first admin token and a master key",
                  "  ouro security init --dir prod-security\n"
                  "  ouro security init --dir new --secrets-from prod-security    replace its CA");
  const auto of_init =
      add_security_options(init, chosen, server::ca_lifetime_default, run_security_init);
  init.add_option("--secrets-from", of_init->secrets_from,
                  "Directory of the CA to replace; its admin token and master key are kept")
      ->type_name("DIR");

  CLI::App& node = add_command(group, "node", "Issue or renew the certificate of a node",
                               "  ouro security node n1 --host 10.0.0.1 --host n1.example.com");
  const auto of_node =
      add_security_options(node, chosen, server::certificate_lifetime_default, run_security_node);
  node.add_option("NAME", of_node->name, "Name of the node")->required();
  node.add_option("--host", of_node->hosts,
                  "DNS name or IP address at which clients reach it; may be given several times")
      ->type_name("HOST")
      ->allow_extra_args(false)
      ->required();

  CLI::App& client = add_command(group, "client", "Issue a client certificate for a user",
                                 "  ouro security client billing --days 90");
  const auto of_client = add_security_options(client, chosen, server::certificate_lifetime_default,
                                              run_security_client);
  client.add_option("USER", of_client->name, "Name of the user")->required();
}

}  // namespace ouro::cli
