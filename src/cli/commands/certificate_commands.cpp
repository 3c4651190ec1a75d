// `ouro certificate`: revokes client certificates.
#include "cli/commands/access_commands.hpp"
#include "cli/exit_code.hpp"
#include "cli/report.hpp"
#include "cluster/state/access_rules.hpp"
#include "net/os/secret_file.hpp"
#include "net/tls/certificate_authority.hpp"

#include <memory>
#include <string>
#include <vector>

namespace ouro::cli {
namespace {

struct CertificateArguments {
  Reach reach;
  std::string certificate;
};

/// `word` is a key's fingerprint, or names a certificate file.
Result<std::string> key_fingerprint_in(const std::string& word) {
  if (cluster::check_key_fingerprint(word)) return word;
  const Result<std::string> text = net::read_credential_file(word, "certificate");
  if (!text) return text.error();
  return net::leaf_key_fingerprint({word, *text});
}

int change_revocation(const CertificateArguments& arguments, const std::string& method,
                      const std::string& outcome) {
  const Result<std::string> key = key_fingerprint_in(arguments.certificate);
  if (!key) {
    say_error(key.error().message,
              "name a client's PEM certificate, or its certificate_key from the audit log");
    return wrong_usage;
  }
  return send_access_change(arguments.reach, {method, "/v1/auth/revocations/" + *key},
                            "certificates with the key " + *key + " are " + outcome);
}

std::string revocation_table(const Json& document) {
  std::vector<std::vector<std::string>> rows{{"KEY", "REVOKED"}};
  for (const Json& revocation : document.at("revocations"))
    rows.push_back({revocation.value("id", ""), revocation.value("revoked", "")});
  return aligned(rows);
}

}  // namespace

void add_certificate_commands(CLI::App& app, Chosen& chosen) {
  CLI::App& group =
      add_command(app, "certificate", "Revoke client certificates",
                  "  ouro certificate revoke billing.crt\n  ouro certificate revoked");
  group.require_subcommand(1);
  const auto arguments = std::make_shared<CertificateArguments>();

  CLI::App& revoke =
      add_command(group, "revoke", "Reject a certificate and all others with its key",
                  "  ouro certificate revoke billing.crt");
  on_chosen(revoke, chosen,
            [arguments] { return change_revocation(*arguments, "PUT", "revoked"); });
  CLI::App& reinstate = add_command(group, "reinstate", "Undo a revocation",
                                    "  ouro certificate reinstate billing.crt");
  on_chosen(reinstate, chosen,
            [arguments] { return change_revocation(*arguments, "DELETE", "accepted again"); });
  for (CLI::App* const command : {&revoke, &reinstate})
    command
        ->add_option("CERTIFICATE", arguments->certificate,
                     "A PEM file, or the fingerprint of the certificate's key")
        ->required();

  CLI::App& list =
      add_command(group, "revoked", "List the revoked keys", "  ouro certificate revoked");
  on_chosen(list, chosen, [arguments] {
    return ask_and_print(arguments->reach, {"GET", "/v1/auth/revocations"}, revocation_table);
  });
  for (CLI::App* const command : {&revoke, &reinstate, &list})
    add_reach(*command, arguments->reach);
}

}  // namespace ouro::cli
