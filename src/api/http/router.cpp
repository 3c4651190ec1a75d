#include "api/http/router.hpp"

#include "api/http/aws_response.hpp"
#include "api/http/json.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <functional>
#include <optional>

namespace ouro::api {
namespace {

constexpr std::size_t shown_max = 80;

/// What a person may take from the address that was asked for: short, and printable.
std::string shown(std::string_view path) {
  std::string text;
  for (const char c : path.substr(0, shown_max)) text += c > ' ' && c < '\x7f' ? c : '?';
  if (path.size() > shown_max) text += "...";
  return text;
}

Problem bad_target(std::string detail) { return Problem(400, "bad_target", std::move(detail)); }

Problem no_such_route(std::string_view path) {
  std::string detail = "no route matches " + shown(path) + "; try";
  for (const auto& [name, link] : index_links) detail.append(" ").append(link).append(",");
  detail.pop_back();
  return Problem(404, "no_such_route", std::move(detail));
}

std::string_view name_of(HttpMethod method) {
  switch (method) {
    case HttpMethod::get:
      return "GET, HEAD";
    case HttpMethod::put:
      return "PUT";
    case HttpMethod::post:
      return "POST";
    case HttpMethod::patch:
      return "PATCH";
    default:
      return "DELETE";
  }
}

bool answers(const Route& route, HttpMethod method) {
  return route.method == method || (method == HttpMethod::head && route.method == HttpMethod::get);
}

/// The target in origin form; clients may also send the absolute form that they use with proxies.
std::string_view origin_form(std::string_view target) {
  if (target.starts_with('/')) return target;
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!target.starts_with(scheme)) continue;
    const std::size_t slash = target.find('/', scheme.size());
    return slash == target.npos ? "/" : target.substr(slash);
  }
  return target;
}

std::string_view path_of(std::string_view target) {
  const std::string_view whole = origin_form(target);
  return whole.substr(0, whole.find('?'));
}

bool names_entry(std::string_view shape) { return shape == "{name}" || shape == "{id}"; }

std::optional<Match> match(const Route& route, std::string_view path) {
  const std::size_t fixed = std::min(route.path.find('{'), route.path.size());
  if (!path.starts_with(route.path.substr(0, fixed))) return std::nullopt;
  const std::string_view shape = route.path.substr(fixed);
  std::string_view rest = path.substr(fixed);
  // Some SDKs append a slash to the endpoint.
  if (route.protocol == Protocol::dynamodb && rest.ends_with('/')) rest.remove_suffix(1);
  const std::size_t slash = rest.find('/');
  if (shape == "{bucket}/{key}" && slash != rest.npos)
    return Match{&route, rest.substr(0, slash), rest.substr(slash + 1)};
  if (shape == "{bucket}/{name}") {
    const std::string_view name = slash == rest.npos ? "" : rest.substr(slash + 1);
    if (name.empty() || name.find('/') != name.npos) return std::nullopt;
    return Match{&route, rest.substr(0, slash), name};
  }
  if (shape == "{bucket}" && slash == rest.npos && !rest.empty()) return Match{&route, rest, {}};
  if (slash != rest.npos && shape.starts_with("{bucket}/") &&
      shape.substr(shape.find('/')) == rest.substr(slash))
    return Match{&route, rest.substr(0, slash), {}};
  if (names_entry(shape) && slash == rest.npos && !rest.empty()) return Match{&route, {}, rest};
  if (shape.empty() && rest.empty()) return Match{&route, route.bucket, {}};
  return std::nullopt;
}

bool is_selected(const Route& route, std::string_view target) {
  if (route.selector.empty()) return true;
  const Result<Target> parsed = parse_target(origin_form(target));
  return parsed && std::ranges::any_of(parsed->query, [&route](const auto& parameter) {
           return parameter.first == route.selector;
         });
}

Problem method_not_allowed(HttpMethod method, std::string_view target) {
  const std::string_view path = path_of(target);
  std::string methods;
  for (const Route& route : routes())
    if (match(route, path) && is_selected(route, target))
      methods.append(methods.empty() ? "" : ", ").append(name_of(route.method));
  Problem problem(405, "method_not_allowed",
                  shown(path) + " supports the methods " + methods + " only");
  if (path.starts_with("/v1/kv/") && (method == HttpMethod::put || method == HttpMethod::post))
    problem.detail += "; to store a value: curl -X PUT HOST/v1/kv/BUCKET/KEY -d VALUE";
  if (path.starts_with("/v1/kv/") && method == HttpMethod::post)
    problem.detail += "; to add to a counter, POST with ?add=N";
  problem.allow = std::move(methods);
  return problem;
}

bool is_bucket_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '_' || c == '-';
}

/// Removes the parameter `key` from the query of a route that names a key, and returns its value.
/// Browsers and proxies resolve "." and ".." in a path, even encoded, but not in a query.
Checked<std::optional<std::string>> take_query_key(const Match& match, Query& query) {
  const auto is_key = [](const auto& parameter) { return parameter.first == "key"; };
  const auto found = std::ranges::find_if(query, is_key);
  if (found == query.end() || !match.route->path.ends_with("{key}"))
    return std::optional<std::string>();
  if (!match.key.empty() || std::ranges::count_if(query, is_key) > 1)
    return bad_parameter("the key is given twice: specify it either in the path or with key=");
  std::optional<std::string> key = std::move(found->second);
  query.erase(found);
  return key;
}

Checked<kv::KeyName> decode_name(const Match& match, std::optional<std::string> query_key) {
  Result<std::string> bucket = percent_decode(match.bucket);
  if (!bucket) return bad_target(bucket.error().message);
  // No bucket name contains '~', so these spellings of the dot segments are unambiguous.
  if (*bucket == "~." || *bucket == "~..") bucket->erase(0, 1);
  if (auto problem = problem_with_bucket(*bucket)) return *std::move(problem);
  if (!match.route->path.ends_with("{key}") && match.key.empty())
    return kv::KeyName{*std::move(bucket), {}};
  Result<std::string> key = percent_decode(match.key);
  if (!key) return bad_target(key.error().message);
  if (query_key) *key = *std::move(query_key);
  if (auto problem = problem_with_key(*key)) return *std::move(problem);
  return kv::KeyName{*std::move(bucket), *std::move(key)};
}

/// Does the list `words`, separated by spaces, have `word`?
bool has_word(std::string_view words, std::string_view word) {
  while (!words.empty()) {
    const std::size_t end = std::min(words.find(' '), words.size());
    if (words.substr(0, end) == word) return true;
    words.remove_prefix(std::min(end + 1, words.size()));
  }
  return false;
}

}  // namespace

std::optional<Problem> problem_with_bucket(const std::string& bucket) {
  if (!bucket.empty() && bucket.size() <= kv::bucket_size_max &&
      std::ranges::all_of(bucket, is_bucket_character))
    return std::nullopt;
  return Problem(400, "bad_bucket",
                 "a bucket name must have 1 to " + std::to_string(kv::bucket_size_max) +
                     " letters, digits, '.', '_' and '-'");
}

std::optional<Problem> problem_with_key(const std::string& key) {
  if (key.empty())
    return Problem(400, "key_missing",
                   "the key is missing: put it after the bucket name and a slash");
  if (key.size() <= kv::key_size_max) return std::nullopt;
  return key_too_long(key.size());
}

/// A parameter that is ignored silently is a promise broken silently.
std::optional<Problem> problem_with_query(std::string_view parameters, const Query& query) {
  if (parameters == "*") return std::nullopt;
  for (auto at = query.begin(); at != query.end(); ++at) {
    const std::string& name = at->first;
    if (!has_word(parameters, name)) {
      std::string detail = "unknown parameter \"" + shown(name) + "\"";
      if (name == "ttl") detail += "; a key expires by the header Ouro-TTL: SECONDS";
      if (!parameters.empty()) detail.append("; valid parameters: ").append(parameters);
      return bad_parameter(std::move(detail));
    }
    if (std::any_of(query.begin(), at, [&](const auto& other) { return other.first == name; }))
      return bad_parameter(name + " is given twice");
  }
  return std::nullopt;
}

Checked<Match> find_route(HttpMethod method, std::string_view target) {
  const std::string_view path = path_of(target);
  bool exists = false;
  for (const Route& route : routes()) {
    const std::optional<Match> found = match(route, path);
    if (!found || !is_selected(route, target)) continue;
    if (answers(route, method)) return *found;
    exists = true;
  }
  return exists ? method_not_allowed(method, target) : no_such_route(path);
}

Match match_known(const Route& route, std::string_view target) {
  return match(route, path_of(target)).value_or(Match{&route, {}, {}});
}

const Route* route_of(HttpMethod method, std::string_view target) {
  const std::string_view path = path_of(target);
  for (const Route& route : routes())
    if (answers(route, method) && match(route, path) && is_selected(route, target)) return &route;
  return nullptr;
}

const Route* route_of(const HttpHead& head) {
  // A request that waits for admission has another address there.
  const std::span<const Route> all = routes();
  const std::less_equal<const void*> not_after;
  if (not_after(&all.front(), head.route) && not_after(head.route, &all.back()))
    return static_cast<const Route*>(head.route);
  return route_of(head.method, head.target);
}

void set_protocol(const HttpHead& head, Asked& asked) {
  const Route* const route = head.method == HttpMethod::post ? route_of(head) : nullptr;
  if (route == nullptr || route->protocol == Protocol::native) return;
  asked.protocol = route->protocol;
  asked.retried = is_aws_retry(head) && !is_aws_read(head);
}

HttpResponse refuse_request(HttpHandler& handler, const HttpHead& head, const Problem& problem) {
  HttpResponse native = handler.refuse(problem.status, problem.code, problem.detail);
  Asked asked{head.method, std::string(native.fields.find("X-Request-Id"))};
  set_protocol(head, asked);
  if (asked.protocol == Protocol::native) return native;
  HttpResponse response = problem_response(problem, asked);
  response.close = native.close;
  return response;
}

Checked<Named> read_target(const Match& match, std::string_view target) {
  const bool bare =
      target.starts_with('/') && target.find('?') == target.npos && target.find('#') == target.npos;
  if (bare && match.route->path.ends_with("{key}")) {
    Checked<kv::KeyName> name = decode_name(match, std::nullopt);
    if (!name) return name.error();
    return Named{*std::move(name), {}};
  }
  Result<Target> parsed = parse_target(origin_form(target));
  if (!parsed) return bad_target(parsed.error().message);
  Checked<std::optional<std::string>> query_key = take_query_key(match, parsed->query);
  if (!query_key) return query_key.error();
  if (auto problem = problem_with_query(match.route->parameters, parsed->query))
    return *std::move(problem);
  Named named{{std::string(match.route->bucket), {}}, std::move(parsed->query)};
  if (match.route->path.find('{') == std::string_view::npos) return named;
  if (names_entry(match.route->path.substr(match.route->path.find('{')))) {
    Result<std::string> entry = percent_decode(match.key);
    if (!entry) return bad_target(entry.error().message);
    named.name.key = *std::move(entry);
    return named;
  }
  Checked<kv::KeyName> name = decode_name(match, *std::move(query_key));
  if (!name) return name.error();
  named.name = *std::move(name);
  return named;
}

}  // namespace ouro::api
