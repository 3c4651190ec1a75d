#include "node/node_access.hpp"

#include "api/access/access_json.hpp"
#include "api/http/audit_record.hpp"
#include "api/monitoring/documents/node_documents.hpp"
#include "kv/model/cluster_clock.hpp"
#include "node/control.hpp"
#include "runtime/reply.hpp"
#include "security/jose_json.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::node {
namespace {

constexpr Duration audit_flush_timeout = std::chrono::seconds(2);
constexpr Duration audit_retry_timeout = std::chrono::milliseconds(200);
constexpr Duration audit_flush_poll = std::chrono::milliseconds(2);

security::AccessSettings with_audit_directory(const NodeConfig& config) {
  security::AccessSettings settings = config.access;
  if (settings.audit_directory.empty()) settings.audit_directory = config.directory + "/audit";
  return settings;
}

/// Records a change that the node makes without a request.
void audit_own_change(security::AccessControl& access, Loop& loop, const std::string& what) {
  api::AuditRecord record{api::AuditRecord::Event::change, "ok"};
  record.detail = what;
  api::write_audit(access, loop.clock().wall(), nullptr, record);
}

/// Describes the changed settings that decide who is served and what is recorded.
std::vector<std::string> changed_settings(const security::AccessSettings& before,
                                          const security::AccessSettings& after) {
  std::vector<std::string> changes;
  if (before.mode != after.mode)
    changes.push_back(fmt::format("auth was changed from {} to {}",
                                  security::mode_name(before.mode),
                                  security::mode_name(after.mode)));
  if (before.audit_buckets != after.audit_buckets)
    changes.push_back(
        fmt::format("audit_buckets was changed to [{}]", fmt::join(after.audit_buckets, ", ")));
  if (before.audit_bytes_max != after.audit_bytes_max)
    changes.push_back(fmt::format("audit_max_mib was changed to {}", after.audit_bytes_max >> 20));
  return changes;
}

/// The defaults if there is no issuer of that name.
security::IssuerSettings issuer_named(const security::IdentitySettings& settings,
                                      const std::string& name) {
  const auto found = std::ranges::find(settings.issuers, name, &security::IssuerSettings::name);
  return found != settings.issuers.end() ? *found : security::IssuerSettings();
}

/// The same for the settings that give certificates and JWTs their users and roles.
std::vector<std::string> changed_settings(const security::IdentitySettings& before,
                                          const security::IdentitySettings& after) {
  std::vector<std::string> changes;
  if (before.certificate_users != after.certificate_users)
    changes.emplace_back("certificate_users was changed");
  std::set<std::string> names;
  for (const auto* const settings : {&before, &after})
    for (const security::IssuerSettings& issuer : settings->issuers) names.insert(issuer.name);
  for (const std::string& name : names) {
    const std::string table = name.empty() ? "" : fmt::format("issuers.{}.", name);
    const auto note = [&](const char* setting, bool changed) {
      if (changed) changes.push_back(fmt::format("{}{} was changed", table, setting));
    };
    const security::IssuerSettings from = issuer_named(before, name),
                                   to = issuer_named(after, name);
    note("jwt_issuer", from.jwt.issuer != to.jwt.issuer);
    note("jwt_audience", from.jwt.audience != to.jwt.audience);
    note("jwt_audience_claim", from.jwt.audience_claim != to.jwt.audience_claim);
    note("jwt_jwks", from.jwks.location != to.jwks.location);
    note("jwt_user_claim", from.jwt.user_claim != to.jwt.user_claim);
    note("jwt_users", from.jwt.users != to.jwt.users);
    note("jwt_role_claim", from.jwt.role_claim != to.jwt.role_claim);
    note("jwt_split_role_claim", from.jwt.split_role_claim != to.jwt.split_role_claim);
    note("jwt_roles", from.jwt.roles != to.jwt.roles);
    note("jwt_max_kib", from.jwt.token_bytes_max != to.jwt.token_bytes_max);
  }
  return changes;
}

Task<Status> catch_up_on_control(Control& control, Instant deadline) {
  co_return co_await control.metadata().catch_up(deadline);
}

security::AccessKeeper::Parts keeper_parts(const NodeAccess::Parts& parts,
                                           security::AccessControl& access) {
  const auto catch_up = [&world = parts.world, &control = parts.control](Instant deadline) {
    return on_executor(world.control().executor(), catch_up_on_control(control, deadline));
  };
  const auto warn = [](const std::string& why) {
    spdlog::warn("msg=\"access control needs attention\" why={:?}", why);
  };
  const auto enrolled = [&access, &loop = parts.loop](const std::string& what) {
    spdlog::info("msg=\"the admin token was enrolled\" what={:?}", what);
    audit_own_change(access, loop, what);
  };
  return {access,
          parts.administration,
          parts.loop,
          parts.self,
          *parts.storage.meta,
          system_table,
          catch_up,
          warn,
          enrolled,
          [&time = parts.time] { return time.span().steady; }};
}

security::IdentitySettings identity_settings_of(const NodeConfig& config) {
  return config.identity != nullptr ? *config.identity : security::IdentitySettings();
}

void log_jwks(const security::IssuerSettings& issuer, const security::KeySet& set) {
  const std::size_t keys = set.keys != nullptr ? set.keys->size() : 0;
  if (set.problem.empty())
    spdlog::info(R"(msg="JWT keys loaded" keys={} from={:?})", keys, issuer.jwks.location);
  else
    spdlog::warn(R"(msg="cannot load the JWT keys; any previous ones stay" keys={} why={:?})", keys,
                 set.problem);
}

security::JwksKeeper::Parts jwks_parts(const NodeAccess::Parts& parts, const NodeConfig& config,
                                       security::AccessControl& access) {
  return {access.identity,
          parts.loop.clock(),
          security::JwksCache(parts.world.files(), config.directory + "/jwks"),
          [&world = parts.world] { return world.make_lane(security::jwks_lane_name); },
          log_jwks,
          [](const Error& error) {
            spdlog::warn(R"(msg="cannot store a copy of the JWT keys" why={:?})", error.message);
          }};
}

}  // namespace

NodeAccess::NodeAccess(Parts parts, const NodeConfig& config)
    : loop_(parts.loop),
      audit_lane_(parts.world.make_lane("audit")),
      control_({parts.administration, parts.self, parts.world.files(), *audit_lane_},
               with_audit_directory(config)),
      keeper_(keeper_parts(parts, control_)),
      first_identity_(identity_settings_of(config)),
      jwks_(loop_, jwks_parts(parts, config, control_)) {}

NodeAccess::~NodeAccess() {
  for (security::AuditLog* const log : control_.audit.logs()) log->abandon();
  audit_lane_.reset();
}

void NodeAccess::provide(api::NodeDocuments& documents) {
  documents.provide("auth", [this](const api::DocumentRequest& request) {
    return status(request.parameter("revision"));
  });
}

Task<std::string> NodeAccess::status(std::string awaited_revision) {
  Epoch awaited = control_.state()->access.revision;
  std::from_chars(awaited_revision.data(), awaited_revision.data() + awaited_revision.size(),
                  awaited);
  const Instant deadline = loop_.clock().now() + api::NodeDocuments::peer_time * 3 / 4;
  // A destination that works again must not be reported as failing until the next record.
  const auto fails = [](const security::AuditLog* log) { return !log->problem().empty(); };
  if (awaited_revision.empty() && std::ranges::any_of(control_.audit.logs(), fails))
    static_cast<void>(co_await flush_audit(audit_retry_timeout));
  const Epoch revision = co_await keeper_.reach(awaited, deadline);
  co_return api::access_status_json(control_, revision, loop_.clock());
}

Task<Status> NodeAccess::start() { return on_executor(loop_.executor(), start_here()); }

Task<Status> NodeAccess::start_here() {
  const Status started = keeper_.start();
  if (!started) co_return started;
  jwks_.configure(std::move(first_identity_));
  co_await keeper_.settle();
  co_await jwks_.settle();
  co_return started;
}

Task<void> NodeAccess::change(const NodeConfig& config) {
  return on_executor(loop_.executor(), change_here(config.access, identity_settings_of(config)));
}

Task<void> NodeAccess::change_here(security::AccessSettings access,
                                   security::IdentitySettings identity) {
  const std::shared_ptr<const security::Trust> trust = control_.identity.current();
  for (const std::string& what : changed_settings(trust->settings, identity))
    audit_own_change(control_, loop_, what);
  jwks_.configure(std::move(identity));
  co_await jwks_.settle();
  const std::vector<std::string> changes = changed_settings(*control_.settings(), access);
  for (const std::string& what : changes) audit_own_change(control_, loop_, what);
  co_await keeper_.configure(std::move(access));
}

Task<void> NodeAccess::close() { return on_executor(loop_.executor(), close_here()); }

Task<void> NodeAccess::close_here() {
  co_await keeper_.close();
  co_await jwks_.close();
  const bool flushed = co_await flush_audit(audit_flush_timeout);
  if (!flushed)
    spdlog::warn(R"(msg="queued audit records may be lost: the destination is too slow")");
  if (const std::uint64_t dropped = control_.audit.dropped(); dropped > 0)
    spdlog::warn(R"(msg="audit records were dropped since the start" count={})", dropped);
}

Task<bool> NodeAccess::flush_audit(Duration timeout) {
  Clock& clock = loop_.clock();
  const Instant deadline = clock.now() + timeout;
  for (security::AuditLog* const log : control_.audit.logs()) log->retry();
  while (std::ranges::any_of(control_.audit.logs(), &security::AuditLog::busy)) {
    if (clock.now() >= deadline) co_return false;
    co_await sleep_until(clock, clock.now() + audit_flush_poll);
  }
  co_return true;
}

}  // namespace ouro::node
