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

/// The same for the settings that give certificates and JWTs their users and roles.
std::vector<std::string> changed_settings(const security::IdentitySettings& before,
                                          const security::IdentitySettings& after) {
  std::vector<std::string> changes;
  const auto note = [&changes](const char* name, bool changed) {
    if (changed) changes.push_back(std::string(name) + " was changed");
  };
  note("certificate_users", before.certificate_users != after.certificate_users);
  note("jwt_issuer", before.jwt.issuer != after.jwt.issuer);
  note("jwt_audience", before.jwt.audience != after.jwt.audience);
  note("jwt_jwks", before.jwks.location != after.jwks.location);
  note("jwt_user_claim", before.jwt.user_claim != after.jwt.user_claim);
  note("jwt_users", before.jwt.users != after.jwt.users);
  note("jwt_role_claim", before.jwt.role_claim != after.jwt.role_claim);
  note("jwt_roles", before.jwt.roles != after.jwt.roles);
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

void log_jwks(const security::Trust& trust) {
  if (trust.problem.empty())
    spdlog::info(R"(msg="JWT keys loaded" keys={} from={:?})", trust.keys->size(),
                 trust.settings.jwks.location);
  else
    spdlog::warn(R"(msg="cannot load the JWT keys; any previous ones stay" why={:?})",
                 trust.problem);
}

}  // namespace

NodeAccess::NodeAccess(Parts parts, const NodeConfig& config)
    : loop_(parts.loop),
      audit_lane_(parts.world.make_lane("audit")),
      control_({parts.administration, parts.self, parts.world.files(), *audit_lane_},
               with_audit_directory(config)),
      keeper_(keeper_parts(parts, control_)),
      first_identity_(identity_settings_of(config)),
      jwks_(loop_.executor(),
            {control_.identity, loop_.clock(),
             [&world = parts.world] { return world.make_lane("jwks"); }, log_jwks}) {}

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
