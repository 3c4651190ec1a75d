#include "api/access/access_request_json.hpp"

#include "api/access/access_json.hpp"
#include "api/admin/property_edit_json.hpp"
#include "api/http/json_reader.hpp"
#include "base/base64.hpp"
#include "cluster/state/access_rules.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

/// For keep_omitted().
constexpr std::array<std::string_view, 3> resettable_user_properties{"roles", "rate_limit",
                                                                     "byte_rate_limit"};

/// A list of strings that must be present, and may be empty.
std::vector<std::string> read_strings(JsonReader& reader, const char* name) {
  const std::string wanted = std::string("\"") + name + "\" must be a list of strings";
  if (!reader.has(name)) reader.fail(wanted);
  std::vector<std::string> strings;
  for (const nlohmann::json& entry : reader.objects(name)) {
    if (entry.is_string())
      strings.push_back(entry.get<std::string>());
    else
      reader.fail(wanted);
  }
  return strings;
}

Checked<cluster::Grant> read_grant(nlohmann::json object) {
  if (!object.is_object()) return Problem(400, "bad_body", "a grant must be a JSON object");
  JsonReader reader(std::move(object));
  cluster::Grant grant;
  if (reader.has("bucket")) grant.bucket = reader.text("bucket");
  if (reader.has("prefix")) grant.prefix = reader.text("prefix");
  if (reader.has("prefix_base64")) {
    Result<std::string> prefix = decode_base64(reader.text("prefix_base64"), Base64::standard);
    if (reader.has("prefix")) reader.fail("a grant has either \"prefix\" or \"prefix_base64\"");
    if (prefix)
      grant.prefix = *std::move(prefix);
    else
      reader.fail("\"prefix_base64\": " + prefix.error().message);
  }
  for (const std::string& name : read_strings(reader, "verbs")) {
    if (const std::optional<cluster::Verb> verb = cluster::verb_named(name))
      grant.verbs.add(*verb);
    else
      reader.fail("unknown verb \"" + name.substr(0, cluster::AccessLimits::name_bytes) +
                  "\"; valid verbs: " + cluster::verbs_text(cluster::all_verbs()));
  }
  if (auto problem = reader.problem()) return *std::move(problem);
  return grant;
}

cluster::Role read_role(JsonReader& reader) {
  if (!reader.has("grants")) reader.fail("\"grants\" is missing");
  cluster::Role role;
  std::vector<nlohmann::json> objects = reader.objects("grants");
  role.grants.reserve(objects.size());
  for (nlohmann::json& object : objects) {
    Checked<cluster::Grant> grant = read_grant(std::move(object));
    if (!grant) {
      reader.fail(grant.error());
      break;
    }
    role.grants.push_back(*std::move(grant));
  }
  return role;
}

cluster::User read_user(JsonReader& reader) {
  cluster::User user;
  for (std::string& role : read_strings(reader, "roles")) {
    // One more than the limit is enough for the log to refuse it.
    const bool room = user.roles.size() <= cluster::AccessLimits::roles_per_user;
    if (room && std::ranges::find(user.roles, role) == user.roles.end())
      user.roles.push_back(std::move(role));
  }
  const std::uint64_t limit = reader.has("rate_limit") ? reader.number("rate_limit") : 0;
  if (limit > cluster::AccessLimits::rate_limit)
    reader.fail("\"rate_limit\" is at most " + std::to_string(cluster::AccessLimits::rate_limit));
  user.rate_limit = static_cast<std::uint32_t>(limit);
  if (reader.has("byte_rate_limit")) user.byte_rate_limit = reader.number("byte_rate_limit");
  return user;
}

void skip_echoed(JsonReader& reader, std::string_view name) {
  if (reader.has("name") && !reader.is_text("name", name))
    reader.fail("\"name\" differs from the name in the path");
  reader.has("pending");
}

/// Collects the entries of an import, and stops as soon as there are more than a cluster can have.
class AccessImport {
 public:
  std::optional<Problem> add(const std::string& list, nlohmann::json item) {
    if (list == "revoked_keys") return add_revocation(item);
    if (list != "roles" && list != "users")
      return Problem(400, "bad_body",
                     "unknown field \"" + list + "\"; valid fields: revoked_keys, roles, users");
    JsonReader entry(std::move(item));
    list == "roles" ? add_role(entry) : add_user(entry);
    if (auto problem = entry.problem()) return problem;
    if (fits()) return std::nullopt;
    return Problem(413, "body_too_large",
                   "a cluster has at most " + std::to_string(Limits::roles) + " roles and " +
                       std::to_string(Limits::users) + " users, of " +
                       std::to_string(Limits::policy_bytes) + " bytes together");
  }

  cluster::ChangeAccess take() { return std::move(change_); }

 private:
  using Limits = cluster::AccessLimits;

  void add_role(JsonReader& entry) {
    constexpr std::size_t grant_size_min = 3;  // two sizes and the verbs
    std::string name = entry.text("name");
    const bool builtin = entry.flag("builtin") && cluster::builtin_roles().contains(name);
    cluster::Role role = read_role(entry);
    if (builtin) return;
    bytes_ += role.grants.size() * grant_size_min;
    for (const cluster::Grant& grant : role.grants)
      bytes_ += grant.bucket.size() + grant.prefix.size();
    if (!change_.roles.emplace(std::move(name), std::move(role)).second)
      entry.fail("a role is listed twice");
  }

  void add_user(JsonReader& entry) {
    std::string name = entry.text("name");
    if (!change_.users.emplace(std::move(name), read_user(entry)).second)
      entry.fail("a user is listed twice");
  }

  std::optional<Problem> add_revocation(const nlohmann::json& key) {
    if (!key.is_string())
      return Problem(400, "bad_body", "\"revoked_keys\" must be a list of strings");
    const auto& fingerprint = key.get_ref<const std::string&>();
    if (const Status valid = cluster::check_key_fingerprint(fingerprint); !valid)
      return Problem(400, "bad_body", "\"revoked_keys\": " + valid.error().message);
    change_.revocations.emplace(fingerprint, cluster::Revocation());
    if (change_.revocations.size() <= Limits::revocations) return std::nullopt;
    return Problem(
        413, "body_too_large",
        "a cluster has at most " + std::to_string(Limits::revocations) + " revoked keys");
  }

  bool fits() const {
    return change_.roles.size() <= Limits::roles &&
           change_.users.size() <= Limits::users + Limits::enrolled &&
           bytes_ <= Limits::policy_bytes;
  }

  cluster::ChangeAccess change_;
  std::size_t bytes_ = 0;  // a lower bound on the encoded size of the grants
};

}  // namespace

Checked<cluster::Role> parse_role(std::string_view body, std::string_view name) {
  JsonReader reader(body);
  skip_echoed(reader, name);
  reader.flag("builtin");
  cluster::Role role = read_role(reader);
  if (auto problem = reader.problem()) return *std::move(problem);
  return role;
}

Checked<Edited<cluster::User>> parse_user(std::string_view body, std::string_view name,
                                          const cluster::User& present, EditMethod method) {
  JsonReader reader(body);
  skip_echoed(reader, name);
  keep_omitted(reader, nlohmann::json::parse(user_json(name, present)), method,
               resettable_user_properties);
  const cluster::User user = read_user(reader);
  if (auto problem = reader.problem()) return *std::move(problem);
  return Edited<cluster::User>{
      user, lifted_limits(reader, method,
                          {{"rate_limit", present.rate_limit, user.rate_limit},
                           {"byte_rate_limit", present.byte_rate_limit, user.byte_rate_limit}})};
}

Checked<TokenRequest> parse_token_request(std::string_view body) {
  JsonReader reader(body);
  TokenRequest request{reader.text("user")};
  request.aws = reader.flag("aws");
  if (reader.has("ttl")) {
    request.ttl_seconds = reader.number("ttl");
    if (request.ttl_seconds < 1 || request.ttl_seconds > token_ttl_max)
      reader.fail("\"ttl\" must be a number of seconds from 1 to " + std::to_string(token_ttl_max) +
                  "; omit it for a token that does not expire");
  }
  if (auto problem = reader.problem()) return *std::move(problem);
  return request;
}

Checked<cluster::ChangeAccess> parse_access_import(std::string_view body) {
  AccessImport entries;
  JsonReader reader(body, [&entries](const std::string& list, nlohmann::json item) {
    return entries.add(list, std::move(item));
  });
  // They are empty by now, but must be lists.
  reader.objects("roles");
  reader.objects("users");
  reader.objects("revoked_keys");
  if (auto problem = reader.problem()) return *std::move(problem);
  return entries.take();
}

}  // namespace ouro::api
