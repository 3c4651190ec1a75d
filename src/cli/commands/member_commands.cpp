// `ouro members`: adds, removes, lists and tests the members of a set.
#include "cli/commands/key_commands.hpp"
#include "cli/commands/member_pages.hpp"
#include "cli/commands/scans.hpp"
#include "cli/exit_code.hpp"
#include "cli/interchange/typed_operation.hpp"
#include "cli/report.hpp"
#include "net/os/this_process.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::size_t member_input_max = std::size_t{64} << 20U;

struct MemberArguments : KeyCommand {
  std::vector<std::string> members;
  std::string file;
  std::optional<std::uint64_t> limit;
};

/// The operands and the lines of --file, sorted and without repetitions.
Result<std::vector<std::string>> given_members(const MemberArguments& arguments) {
  std::vector<std::string> members = arguments.members;
  if (members.empty() && arguments.file.empty())
    return Error{ErrorCode::invalid_argument, "name at least one MEMBER, or pass --file"};
  Result<std::string> text = std::string();
  if (arguments.file == "-")
    text = net::read_standard_input(member_input_max);
  else if (!arguments.file.empty())
    text = net::read_user_file(arguments.file);
  if (!text) return text.error();
  constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
  if (text->starts_with(byte_order_mark)) text->erase(0, byte_order_mark.size());
  for (std::string_view rest = *text; !rest.empty();) {
    std::string_view line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (!line.empty()) members.emplace_back(line);
  }
  for (const std::string& member : members)
    if (const std::optional<std::string> violation = member_violation(arguments.key, member))
      return Error{ErrorCode::invalid_argument, *violation};
  std::ranges::sort(members);
  members.erase(std::unique(members.begin(), members.end()), members.end());
  return members;
}

/// All requests have the same idempotency key, which each member records for itself.
int send_member_group(const MemberArguments& arguments, const MemberGroup& group,
                      const char* change) {
  Request request = key_request(arguments, "PATCH");
  request.body = group.body(change);
  request.fields.emplace_back("Content-Type", "application/json");
  // The body is also a merge patch, which a bucket of documents would apply.
  request.fields.emplace_back("Ouro-Type", "set");
  return with_client(arguments.reach, request, [&](client::Client& client) {
    return report_key_response(ask(client, arguments.reach, request), arguments);
  });
}

int change_members(const MemberArguments& arguments, const char* change) {
  Result<std::vector<std::string>> members = given_members(arguments);
  if (!members) return tell_failure(members.error(), false);
  for (std::size_t sent = 0; sent < members->size();) {
    MemberGroup group;
    for (std::size_t i = sent; i < members->size() && group.has_room_for((*members)[i]); ++i)
      group.add(std::move((*members)[i]));
    if (const int code = send_member_group(arguments, group, change); code != done) {
      if (sent == 0) return code;
      say(
          fmt::format("{} of {} members were done before the failure; it is safe to run the "
                      "command again",
                      sent, members->size()));
      return code == unavailable ? indeterminate : code;  // unavailable means: nothing changed
    }
    sent += group.size();
  }
  return done;
}

int list_members(const MemberArguments& arguments) {
  Request request = key_request(arguments, "GET");
  request.fields.emplace_back("Ouro-Type", "set");  // for --curl, as for_each_member() sends it
  return with_client(arguments.reach, request, [&](client::Client& client) -> int {
    std::uint64_t printed = 0;
    bool written = true;
    const auto print = [&](const std::string& member) {
      const std::string line = arguments.reach.json ? Json{{"member", member}}.dump() : member;
      written = print_data(for_standard_output(line) + "\n");
      return written && ++printed != arguments.limit;
    };
    sdk::Pager pager;
    const Result<client::Answer> last =
        for_each_member(client, arguments.reach, request.target, pager, print);
    if (bool warned = false; last) accept_missed(pager, false, warned);
    if (!last || !last->ok()) return report_key_failure(last, arguments);
    return written ? done : failed;
  });
}

int has_member(const MemberArguments& arguments) {
  Request request = key_request(arguments, "GET");
  request.target = with_query_parameter(request.target, "member", arguments.value);
  return with_client(arguments.reach, request, [&](client::Client& client) -> int {
    const Result<client::Answer> answer = ask(client, arguments.reach, request);
    if (arguments.reach.json) return report_key_response(answer, arguments);
    if (answer && answer->ok()) return done;
    if (!answer || answer->status != 404) return report_key_failure(answer, arguments);
    say_error(fmt::format("{} is not a member of {}/{}", quoted_excerpt(arguments.value),
                          arguments.bucket, arguments.key),
              "");
    return not_found;
  });
}

std::shared_ptr<MemberArguments> add_set_operands(CLI::App& command, KeyCommand::What what) {
  auto arguments = std::make_shared<MemberArguments>();
  arguments->what = what;
  command.add_option("BUCKET", arguments->bucket, "A bucket with type=set")->required();
  command.add_option("KEY", arguments->key, "The name of the set")->required();
  add_quorum_options(command, *arguments);
  add_node(command, arguments->reach);
  add_timeout(command, arguments->reach.timeout_ms, 60'000);
  add_json_and_curl(command, arguments->reach);
  return arguments;
}

std::shared_ptr<MemberArguments> add_member_change(CLI::App& command, Chosen& chosen,
                                                   const char* change) {
  auto arguments = add_set_operands(command, KeyCommand::What::patch);
  command.add_option("MEMBER", arguments->members,
                     "UTF-8 text; if one starts with a dash, put -- before BUCKET");
  command.add_option("--file", arguments->file, "Read one member per line; - for standard input")
      ->type_name("FILE");
  on_chosen(command, chosen, [arguments, change] { return change_members(*arguments, change); });
  return arguments;
}

}  // namespace

void add_member_commands(CLI::App& app, Chosen& chosen) {
  CLI::App& group = add_command(app, "members", "Add, remove, list and test the members of a set",
                                "  ouro bucket set carts type=set\n"
                                "  ouro members add carts ann apples pears\n"
                                "  ouro members list carts ann");
  group.require_subcommand(1);
  CLI::App& add = add_command(group, "add", "Add members, 1,000 per request",
                              "  ouro members add carts ann apples pears\n"
                              "  ouro members add online today --file users.txt --ttl 1h");
  const auto added = add_member_change(add, chosen, "add");
  add_ttl_or_keep(add, added->ttl_seconds, added->keep_ttl);
  add_member_change(add_command(group, "remove", "Remove members; an absent one is no error",
                                "  ouro members remove carts ann pears"),
                    chosen, "remove");

  CLI::App& list = add_command(group, "list", "Print all members in byte order, one per line",
                               "  ouro members list carts ann");
  const auto listed = add_set_operands(list, KeyCommand::What::get);
  list.get_option("--json")->description("Print one JSON object per member");
  list.add_option("--limit", listed->limit, "Maximum number of members")
      ->check(CLI::PositiveNumber);
  on_chosen(list, chosen, listed, list_members);

  CLI::App& has =
      add_command(group, "has", "Exit with 0 if the set has a member, and with 3 if not",
                  "  ouro members has carts ann apples");
  const auto tested = add_set_operands(has, KeyCommand::What::get);
  has.add_option("MEMBER", tested->value, "UTF-8 text")->required();
  on_chosen(has, chosen, tested, has_member);
}

}  // namespace ouro::cli
