#include "cli/commands/curl_line.hpp"

#include "base/shell_words.hpp"
#include "net/http/http_codec.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace ouro::cli {
namespace {

/// Linux allows 128 KiB for an argument. A shell's built-in printf has no such limit.
constexpr std::size_t body_argument_max = std::size_t{64} << 10U;

bool has_request_field(const Request& request, const std::string& lower_case_name) {
  return std::ranges::any_of(request.fields, [&lower_case_name](const auto& field) {
    return CLI::detail::to_lower(field.first) == lower_case_name;
  });
}

/// The same rules as net::HttpClient has, so that a line is printed only if it could be sent.
bool fits_http(const Request& request) {
  const auto is_control = [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; };
  const auto is_valid = [&is_control](const auto& field) {
    return net::is_token(field.first) && std::ranges::none_of(field.second, is_control);
  };
  return std::ranges::all_of(request.fields, is_valid) && !request.target.empty() &&
         std::ranges::none_of(request.target, is_control) &&
         request.target.find_first_of(" \t") == std::string::npos;
}

void add_curl_headers(std::vector<std::string>& words, const Request& request, bool has_body) {
  for (const auto& [name, value] : request.fields) {
    // "Name:" removes a field, and "Name;" sends an empty one.
    const bool is_blank = value.find_first_not_of(" \t") == std::string::npos;
    words.insert(words.end(), {"-H", is_blank ? name + ";" : (name + ": ").append(value)});
  }
  // curl would declare the body to be a form.
  if (has_body && !has_request_field(request, "content-type"))
    words.insert(words.end(), {"-H", "Content-Type:"});
}

void add_curl_url(std::vector<std::string>& words, const client::Endpoint& node,
                  const std::string& target) {
  // In a URL, curl expands brackets and braces, drops a fragment and encodes other bytes.
  constexpr std::string_view verbatim =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~!$&'()*+,;=:@/?%";
  std::string origin = node.url();
  if (const std::size_t zone = origin.find('%'); zone != std::string::npos)
    origin.insert(zone + 1, "25");
  if (!target.starts_with('/') || target.ends_with('?') ||
      target.find_first_not_of(verbatim) != std::string::npos) {
    words.insert(words.end(), {"--request-target", target, origin});
    return;
  }
  // It also removes the segments "." and "..", in later versions even if they are encoded.
  for (const std::string_view dot : {"/.", "/%2e", "/%2E"}) {
    if (!target.contains(dot)) continue;
    words.emplace_back("--path-as-is");
    break;
  }
  words.push_back(origin + target);
}

}  // namespace

std::vector<std::string> curl_words(const Connection& connection) {
  std::vector<std::string> words{"curl", "-sS"};
  if (!connection.nodes.front().tls) return words;
  const auto add_file = [&words](const char* option, const std::string& path) {
    if (!path.empty()) words.insert(words.end(), {option, path});
  };
  std::string certificate;  // an unescaped colon starts a password
  for (const char c : connection.credentials.cert_file)
    certificate.append(c == ':' || c == '\\' ? "\\" : "") += c;
  add_file("--cacert", connection.credentials.ca_file);
  add_file("--cert", certificate);
  add_file("--key", connection.credentials.key_file);
  return words;
}

std::string curl_token_option(const Connection& connection) {
  const std::string& file = connection.token_file;
  const std::string token =
      file.empty()
          ? "$OURO_TOKEN"
          : "$(" + shell_command({"cat", file.starts_with('-') ? "./" + file : file}) + ")";
  return "-H \"Authorization: Bearer " + token + "\"";
}

Result<std::string> curl_line(const Request& request, const Connection& connection,
                              const std::string& body_file) {
  if (!fits_http(request))
    return Error{ErrorCode::invalid_argument,
                 "the request's target or fields have a character that HTTP does not allow there"};
  const std::string& body = request.body;
  const bool has_body = !body.empty() || request.method == "PUT" || request.method == "POST";
  const bool is_piped = !is_printable(body) || body.size() > body_argument_max;
  std::vector<std::string> words;
  if (request.method != "GET" || has_body) words = {"-X", request.method};
  add_curl_headers(words, request, has_body);
  if (!body_file.empty())
    words.insert(words.end(), {"--data-binary", "@" + body_file});
  else if (is_piped)
    words.insert(words.end(), {"--data-binary", "@-"});
  else if (has_body)
    words.insert(words.end(), {body.starts_with('@') ? "--data-raw" : "--data-binary", body});
  add_curl_url(words, connection.nodes.front(), request.target);

  std::string line = is_piped ? shell_command({"printf", printf_format(body)}) + " | " : "";
  line += shell_command(curl_words(connection)) + " ";
  if (!connection.credentials.token.empty() && !has_request_field(request, "authorization"))
    line += curl_token_option(connection) + " ";
  return line + shell_command(words);
}

}  // namespace ouro::cli
