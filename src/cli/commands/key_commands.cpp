#include "cli/commands/key_commands.hpp"

#include "api/http/text.hpp"
#include "base/base64.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cli/commands/curl_line.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/response_parser.hpp"
#include "kv/request.hpp"
#include "net/os/this_process.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <utility>

namespace ouro::cli {
namespace {

using Json = nlohmann::ordered_json;

client::Options options_of(const KeyCommand& command) {
  client::Options options;
  options.r = command.r;
  options.w = command.w;
  options.consistency = command.consistency;
  options.ttl_seconds = command.ttl_seconds;
  options.timeout = std::chrono::milliseconds(command.timeout_ms);
  options.context = command.context;
  options.content_type = command.content_type;
  if (const auto& etag = command.if_match) {
    const bool bare = *etag != "*" && !etag->starts_with('"');
    options.fields.emplace_back("If-Match", bare ? '"' + *etag + '"' : *etag);
  }
  if (command.if_absent) options.fields.emplace_back("If-None-Match", "*");
  if (const auto& fence = command.fence) {
    const std::size_t colon = fence->rfind(':');  // the name may have colons too
    options.fields.emplace_back(
        "If-Fence", "lock=" + fence->substr(0, colon) + ";token=" + fence->substr(colon + 1));
  }
  if (command.lease) options.fields.emplace_back("Ouro-Lease", *command.lease);
  if (command.keep_ttl) options.fields.emplace_back("Ouro-TTL", "keep");
  return options;
}

Result<std::string> read_value(const std::string& typed) {
  if (typed == "-") return net::read_standard_input(kv::value_size_max);
  if (!typed.starts_with('@')) return typed;
  return net::read_user_file(typed.substr(1));
}

Result<client::Answer> perform(const KeyCommand& command, client::Client& client) {
  const client::Options options = options_of(command);
  switch (command.what) {
    case KeyCommand::What::get:
      return client.get(command.bucket, command.key, options);
    case KeyCommand::What::del:
      return client.remove(command.bucket, command.key, options);
    case KeyCommand::What::put:
      break;
  }
  Result<std::string> value = read_value(command.value);
  if (!value) return value.error();
  return client.put(command.bucket, command.key, *std::move(value), options);
}

/// A 403 can also come from a read-only node or the origin check, which credentials do not change.
bool denies_access(const client::Answer& answer) {
  return answer.status == 401 ||
         (answer.status == 403 && answer.code != "read_only" && answer.code != "foreign_origin");
}

std::string next_step(const client::Answer& answer, const KeyCommand& command) {
  if (std::string hint = access_hint(answer); !hint.empty()) return hint;
  if (answer.indeterminate)
    return "the write may or may not have been applied: read the key before retrying";
  if (answer.code == "quorum_not_met")
    return fmt::format(
        "retry with {} 1, or see: {}", command.what == KeyCommand::What::get ? "-r" : "-w",
        shell_command(with_operands({"ouro", "ring", "locate"}, {command.bucket, command.key})));
  if (answer.retryable) return "retry in a moment";
  return "";
}

void tell_problem(const client::Answer& answer, const KeyCommand& command) {
  const std::string name = command.bucket + "/" + command.key;
  if (answer.status == 404 && command.what != KeyCommand::What::put) {
    say_error(name + " does not exist", "");
  } else if (answer.status == 300) {
    say_error(name + " has several concurrent values",
              "run `ouro resolve` to choose or merge them; or pass --siblings to print them as "
              "JSON, then put the merged value with their context");
  } else {
    const std::string what =
        answer.detail.empty() ? "the node returned an error without details" : answer.detail;
    say_error(fmt::format("{} ({} {}) for {}", what, answer.status, answer.code, name),
              next_step(answer, command));
  }
}

void tell_details(const client::Answer& answer) {
  const auto line = [](const char* name, const std::string& value) {
    if (!value.empty()) say(fmt::format("{:<14}{}", name, value));
  };
  line("status", std::to_string(answer.status));
  line("content-type", answer.content_type);
  line("etag", answer.etag);
  line("expires", std::string(answer.field("Ouro-Expires")));
  line("replicas", answer.replicas);
  line("context", answer.context);
}

bool write_out(const std::string& bytes) { return print_data(bytes) && std::fflush(stdout) == 0; }

/// A value as it is; for people, whose prompt comes next, with the end of its line.
bool write_value(const std::string& bytes) {
  constexpr int standard_output = 1;
  const bool ends = bytes.empty() || bytes.ends_with('\n') || !is_terminal(standard_output);
  return write_out(bytes) && (ends || write_out("\n"));
}

/// Whatever the node said, for programs: members that it did not say are left out.
std::string answer_json(const client::Answer& answer, bool reads) {
  Json document{{"status", answer.status}};
  const auto tell = [&document](const char* name, const std::string& value) {
    if (!value.empty()) document[name] = value;
  };
  tell("etag", answer.etag.size() > 2 ? answer.etag.substr(1, answer.etag.size() - 2) : "");
  tell("context", answer.context);
  tell("replicas", answer.replicas);
  if (answer.status >= 300) {
    if (const Json body = parse_response(answer.body); body.is_object()) document.update(body);
  } else if (reads && answer.ok()) {
    document["content_type"] = answer.content_type;
    tell("expires", std::string(answer.field("Ouro-Expires")));
    if (api::is_utf8(answer.body))
      document["value"] = answer.body;
    else
      document["value_base64"] = encode_base64(answer.body, Base64::standard);
  }
  return document.dump(-1, ' ', false, Json::error_handler_t::replace) + "\n";
}

int report(const Result<client::Answer>& answer, const KeyCommand& command) {
  const bool writes = command.what != KeyCommand::What::get;
  const int code = exit_code_of(answer, writes);
  if (!answer) {
    say_error(answer.error().message,
              code == indeterminate
                  ? "the write may or may not have been applied: read the key before retrying"
                  : access_hint(answer));
    return code;
  }
  if (command.json) return write_out(answer_json(*answer, !writes)) ? code : failed;
  if (command.verbose) tell_details(*answer);
  const bool shows = answer->ok() || (answer->status == 300 && command.siblings);
  if (!writes && shows && !write_value(answer->body)) {
    say_error("cannot write to standard output", "");
    return failed;
  }
  if (!shows) tell_problem(*answer, command);
  return code;
}

int print_key_curl_line(const KeyCommand& command, const Connection& connection) {
  const client::Options options = options_of(command);
  Request request{"GET", client::key_target(command.bucket, command.key, options)};
  if (command.what == KeyCommand::What::get) return print_curl_line(request, connection);
  request.method = command.what == KeyCommand::What::put ? "PUT" : "DELETE";
  request.fields = options.fields;
  if (options.context) request.fields.emplace_back("Ouro-Context", *options.context);
  if (options.content_type) request.fields.emplace_back("Content-Type", *options.content_type);
  if (options.ttl_seconds)
    request.fields.emplace_back("Ouro-TTL", std::to_string(*options.ttl_seconds));
  if (command.value == "-") return print_curl_line(request, connection, "-");
  if (command.value.starts_with('@')) {
    const std::string file = command.value.substr(1);
    return print_curl_line(request, connection, file.empty() || file == "-" ? "./" + file : file);
  }
  request.body = command.value;
  return print_curl_line(request, connection);
}

}  // namespace

int run_key_command(const KeyCommand& command) {
  const Result<Connection> connection = connect(command.nodes, command.connection);
  if (!connection) {
    say_error(connection.error().message, "");
    return wrong_usage;
  }
  if (command.curl) return print_key_curl_line(command, *connection);
  client::Client client(connection->nodes, connection->credentials);
  return report(perform(command, client), command);
}

int exit_code_of(const Result<client::Answer>& answer, bool writes) {
  if (!answer) {
    switch (answer.error().code) {
      case ErrorCode::invalid_argument:
      case ErrorCode::unsupported:
        return wrong_usage;
      case ErrorCode::untrusted:
        return denied;
      case ErrorCode::unreachable:
        return unavailable;
      case ErrorCode::connection_lost:
      case ErrorCode::timeout:
        return writes ? indeterminate : unavailable;
      default:
        return failed;
    }
  }
  if (answer->ok()) return done;
  if (answer->indeterminate) return indeterminate;
  if (denies_access(*answer)) return denied;
  switch (answer->status) {
    case 404:
      return not_found;
    case 300:
    case 409:
    case 412:
    case 428:
      return conflict;
    case 429:
    case 503:
    case 504:
      return unavailable;
    default:
      return failed;
  }
}

std::string access_hint(const Result<client::Answer>& answer) {
  if (!answer && answer.error().code == ErrorCode::untrusted)
    return "pass the cluster's CA with --ca-file, use a host name that the node's certificate "
           "lists, and check --client-cert-file if you pass one";
  if (!answer) return "";
  if (answer->status == 429) {
    const std::string_view seconds = answer->field("Retry-After");
    return "the user's rate limit was exceeded: retry " +
           (seconds.empty() ? "in a moment" : "in " + std::string(seconds) + " s");
  }
  if (!denies_access(*answer)) return "";
  return answer->status == 401
             ? "pass a valid token with --token-file or OURO_TOKEN, or a client certificate"
             : "the user's roles do not grant this; ouro auth can explains the decision";
}

}  // namespace ouro::cli
