// `ouro add`: adds to a counter, or to a number in a strong bucket.
#include "base/decimal.hpp"
#include "cli/commands/key_commands.hpp"
#include "cli/commands/member_pages.hpp"
#include "cli/exit_code.hpp"
#include "cli/report.hpp"

#include <algorithm>
#include <memory>

namespace ouro::cli {
namespace {

int add_to_key(const KeyCommand& command) {
  KeyCommand bounded = command;  // --timeout may exceed what the route takes
  bounded.reach.timeout_ms = std::min(command.reach.timeout_ms, 60'000U);
  Request request = key_request(bounded, "POST");
  request.target = with_query_parameter(request.target, "add", command.value);
  if (command.decimal) request.target = with_query_parameter(request.target, "decimal", "true");
  return with_client(command.reach, request, [&](client::Client& client) -> int {
    const Result<client::Answer> answer = ask(client, command.reach, request);
    if (!answer || !answer->ok()) return report_key_failure(answer, command);
    // The sum is also JSON. It can have more than 64 bits.
    const std::string& sum = answer->body;
    if (!Decimal::parse(sum))
      return tell_failure(Error{ErrorCode::corruption, "cannot parse the sum in the response"},
                          true);
    print_text(sum + "\n");
    return done;
  });
}

}  // namespace

void add_addition(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<KeyCommand>();
  arguments->what = KeyCommand::What::add;
  CLI::App& command = add_command(
      app, "add", "Add to a counter, or atomically in a strong bucket, and print the sum",
      "  ouro bucket set views type=counter\n"
      "  ouro add views home 1\n"
      "  ouro add stock apples -3\n"
      "  ouro add shop item/fig -1 --field stock    a field of a JSON object in a strong bucket\n"
      "  ouro add requests ann 1 --ttl 1m           the TTL applies only if the key is created\n"
      "A counter's sum is not atomic: two clients can get the same one, so it is no source of "
      "IDs.");
  command.add_option("BUCKET", arguments->bucket, "A bucket with type=counter, or a strong bucket")
      ->required();
  command.add_option("KEY", arguments->key, "An absent key counts as 0")->required();
  command.add_option("NUMBER", arguments->value, "A 64-bit signed integer, or see --decimal")
      ->required();
  command.add_flag("--decimal", arguments->decimal,
                   "Add a number such as 10.5 exactly, with up to 38 digits (strong buckets)");
  command
      .add_option("--field", arguments->field,
                  "Add to this field of a JSON object (strong buckets)")
      ->type_name("PATH");
  add_ttl(command, arguments->ttl_seconds);
  add_quorum_options(command, *arguments);
  add_reach(command, arguments->reach);
  on_chosen(command, chosen, arguments, add_to_key);
}

}  // namespace ouro::cli
