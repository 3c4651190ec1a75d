#include "api/access/access_request_json.hpp"
#include "api/access/access_routes.hpp"
#include "api/admin/cluster_request_json.hpp"
#include "api/dynamodb/tables/table_routes.hpp"
#include "api/http/routes.hpp"
#include "api/keys/from_json.hpp"
#include "api/keys/key_options.hpp"
#include "api/strong/request_json.hpp"
#include "kv/model/index/query.hpp"

#include <array>

namespace ouro::api {
namespace {

constexpr HttpMethod get = HttpMethod::get;
constexpr HttpMethod put = HttpMethod::put;
constexpr HttpMethod post = HttpMethod::post;
constexpr HttpMethod del = HttpMethod::del;
constexpr HttpMethod patch = HttpMethod::patch;

constexpr std::string_view listing =
    "prefix start end limit cursor values reverse order partial r consistency scope timeout "
    "snapshot siblings";

constexpr std::string_view querying = "r consistency scope timeout snapshot";
constexpr std::string_view value_headers =
    "Ouro-Context Idempotency-Key Ouro-TTL Ouro-Meta-* If-Match If-None-Match If-Fence Ouro-Lease";
// A delete has no value for Ouro-TTL and Ouro-Meta-* to describe, so they change nothing.
constexpr std::string_view delete_headers =
    "Ouro-Context Idempotency-Key Ouro-TTL Ouro-Meta-* If-Match If-None-Match If-Fence";
constexpr std::string_view add_headers =
    "Ouro-Context Idempotency-Key Ouro-TTL If-Match If-None-Match If-Fence";
// The handler rejects all but the first if an operation would have to obey them.
constexpr std::string_view batch_headers = "Idempotency-Key Ouro-Context Ouro-TTL Ouro-Meta-*";
// Repeating a request that changes nothing is always safe.
constexpr std::string_view query_headers = "Idempotency-Key";
constexpr std::string_view entry_headers = "If-Match If-None-Match";

constexpr Permission monitors = allow::cluster(Verb::monitor);
constexpr Permission operators = allow::cluster(Verb::cluster);
constexpr Permission planners = operators.as_data_access().only_reading();
constexpr Permission analysts =
    allow::cluster({Verb::cluster, Verb::monitor}).as_data_access().only_reading();
constexpr Permission query_users = allow::checked_by_handler(Verb::list).only_reading();
constexpr Permission backup_users = allow::cluster(Verb::backup);
constexpr Permission lease_users = allow::checked_by_handler({Verb::lock, Verb::bucket_admin});
constexpr Permission access_admins = allow::cluster(Verb::auth);

/// The handler authorizes each table.
constexpr Route dynamodb_route(std::string_view path, std::string_view bucket = {}) {
  return {.method = post,
          .path = path,
          .permission = allow::bucket_member.as_data_access(),
          .action = serve_dynamodb,
          .body_max = std::uint64_t{16} << 20,
          .traffic = RouteTraffic::many_keys,
          .protocol = Protocol::dynamodb,
          .bucket = bucket};
}

// What is asked most stands first.
constexpr std::array table{
    Route{get, "/v1/kv/{bucket}/{key}", allow::key(Verb::read), serve_key,
          key_parameters(KeyVerb::get), 0, "If-Match"},
    Route{put, "/v1/kv/{bucket}/{key}", allow::key(Verb::write), serve_key,
          key_parameters(KeyVerb::put), kv::value_size_max, value_headers},
    Route{del, "/v1/kv/{bucket}/{key}", allow::key(Verb::remove), serve_key,
          key_parameters(KeyVerb::remove), 0, delete_headers},
    Route{post, "/v1/kv/{bucket}/{key}", allow::key(Verb::write), serve_key,
          key_parameters(KeyVerb::add), 0, add_headers, "add"},
    dynamodb_route("/", "dynamodb"),
    dynamodb_route("/v1/dynamodb/{bucket}"),

    Route{get, "/v1/kv/{bucket}", allow::checked_by_handler(Verb::list), list_keys, listing},
    Route{post, "/v1/kv/{bucket}", allow::bucket(Verb::write), add_value,
          key_parameters(KeyVerb::put), kv::value_size_max, value_headers},
    Route{
        del, "/v1/kv/{bucket}", allow::checked_by_handler(Verb::remove), delete_range,
        "prefix start end limit cursor dry_run r w pw durability sloppy consistency scope timeout"},
    Route{post, "/v1/batch", allow::checked_by_handler({Verb::read, Verb::write, Verb::remove}),
          run_batch, "", batch_body_max, batch_headers},
    Route{patch, "/v1/kv/{bucket}/{key}", allow::key(Verb::write), serve_key,
          key_parameters(KeyVerb::patch), kv::value_size_max, value_headers},
    Route{post, "/v1/query/{bucket}/{name}", query_users, run_query, querying, kv::query_size_max,
          query_headers},
    Route{post, "/v1/query/{bucket}", query_users, run_query, querying, kv::query_size_max,
          query_headers},
    Route{get, "/v1/watch/{bucket}", allow::checked_by_handler(Verb::watch), watch_bucket,
          "prefix since feed timeout values old marks"},
    Route{get, "/v1/history/{bucket}", allow::bucket_member, get_bucket_history, "timeout"},

    Route{post, "/v1/txn/{bucket}",
          allow::checked_by_handler({Verb::read, Verb::write, Verb::remove, Verb::list}), run_txn,
          "timeout", txn_body_max, "Idempotency-Key"},
    Route{post, "/v1/update/{bucket}/{name}",
          allow::checked_by_handler({Verb::write, Verb::remove}), run_update, "timeout",
          kv::query_size_max},
    Route{post, "/v1/leases/{bucket}", allow::checked_by_handler(Verb::lock), grant_lease,
          "timeout", coordination_body_max},
    Route{put, "/v1/leases/{bucket}/{key}", lease_users.unmetered(), renew_lease, "timeout", 0,
          query_headers},
    Route{get, "/v1/leases/{bucket}/{key}", lease_users, get_lease, "timeout"},
    Route{del, "/v1/leases/{bucket}/{key}", lease_users, revoke_lease, "timeout"},
    Route{post, "/v1/locks/{bucket}/{key}", allow::key(Verb::lock), acquire_lock, "timeout",
          coordination_body_max, query_headers},
    Route{del, "/v1/locks/{bucket}/{key}", allow::key(Verb::lock), release_lock, "token timeout"},
    Route{get, "/v1/locks/{bucket}/{key}", allow::key(Verb::lock), get_lock, "timeout"},
    Route{get, "/v1/locks/{bucket}", allow::checked_by_handler(Verb::lock), list_locks,
          "after limit timeout"},
    Route{get, "/v1/shards/{bucket}", allow::bucket_member, get_shards, "timeout"},
    Route{post, "/v1/shards/{bucket}/recover", allow::bucket(Verb::bucket_admin), recover_shards,
          "timeout", coordination_body_max},

    Route{get, "/v1/buckets", allow::any_grant, get_buckets},
    Route{put, "/v1/buckets", allow::bucket(Verb::bucket_admin), put_defaults, "dry_run",
          operator_body_max},
    Route{get, "/v1/buckets/{bucket}", allow::bucket_member, get_bucket},
    Route{put, "/v1/buckets/{bucket}", allow::bucket(Verb::bucket_admin), put_bucket, "dry_run",
          operator_body_max},
    Route{patch, "/v1/buckets/{bucket}", allow::bucket(Verb::bucket_admin), put_bucket, "dry_run",
          operator_body_max},
    Route{del, "/v1/buckets/{bucket}", allow::bucket(Verb::bucket_admin), delete_bucket,
          "keep dry_run ignore_unreachable discard_unsaved"},

    Route{get, "/v1/indexes", monitors, get_indexes},
    Route{get, "/v1/indexes/{bucket}", allow::bucket_member, get_indexes},
    Route{get, "/v1/indexes/{bucket}/{name}", allow::bucket_member, get_index_status},
    Route{put, "/v1/indexes/{bucket}/{name}", allow::bucket(Verb::bucket_admin), put_index, "",
          operator_body_max},
    Route{del, "/v1/indexes/{bucket}/{name}", allow::bucket(Verb::bucket_admin), delete_index},
    Route{get, "/v1/tables/{bucket}", allow::bucket_member, get_tables},
    Route{put, "/v1/triggers/{bucket}/{key}", allow::key(Verb::write), serve_trigger_report, "",
          operator_body_max},
    Route{del, "/v1/triggers/{bucket}/{key}", allow::key(Verb::remove), serve_trigger_report},
    Route{get, "/v1/backup", backup_users, get_backup_info},
    Route{get, "/v1/backup/buckets", backup_users, get_backup_buckets, "cursor scope"},
    Route{get, "/v1/backup/buckets/{bucket}", backup_users, get_backup_bucket, "empty"},
    Route{put, "/v1/backup/buckets/{bucket}", backup_users, put_bucket, "replace",
          operator_body_max},
    Route{del, "/v1/backup/buckets/{bucket}", backup_users, delete_bucket, "keep"},
    Route{put, "/v1/backup/indexes/{bucket}/{name}", backup_users, put_index, "",
          operator_body_max},
    Route{del, "/v1/backup/indexes/{bucket}/{name}", backup_users, delete_index},
    Route{put, "/v1/backup/tables/{bucket}/{name}", backup_users, put_restored_table, "lock",
          restore_check_body_max},
    Route{get, "/v1/backup/records/{bucket}", backup_users.as_data_access(), get_backup_records,
          "generation first last limit cursor leased pending scope since snapshot"},
    Route{post, "/v1/backup/records/{bucket}", backup_users.as_data_access(), post_backup_records,
          "generation repeated append remove missing restore lock", restore_body_max},
    Route{post, "/v1/backup/scan", backup_users.as_data_access().only_reading(), post_backup_scan,
          "first last limit cursor scope since", scan_body_max},
    Route{post, "/v1/backup/check", backup_users.only_reading(), post_backup_check, "",
          restore_check_body_max},
    Route{post, "/v1/backup/era", backup_users, post_backup_era, "", operator_body_max},
    Route{put, "/v1/backup/restores/{id}", backup_users, put_restore, "", restore_check_body_max},
    Route{del, "/v1/backup/restores/{id}", backup_users, delete_restore},
    Route{post, "/v1/backup/conversions/{bucket}", backup_users, post_conversion_step,
          "step lock part cursor", operator_body_max},
    Route{put, "/v1/backup/last", backup_users, put_last_backup, "", operator_body_max},
    Route{del, "/v1/backup/last", backup_users, delete_last_backup},
    Route{get, "/v1/backup/changes/{bucket}", backup_users.as_data_access(), get_backup_changes,
          "generation since"},
    Route{put, "/v1/backup/last/follower", backup_users, put_follower_report, "",
          restore_check_body_max},
    Route{del, "/v1/backup/last/follower", backup_users, delete_follower_report},

    Route{get, "/v1/ring", allow::any_grant, get_ring},
    Route{get, "/v1/ring/locate/{bucket}/{key}", allow::bucket_member, get_place},
    Route{get, "/v1/ring/routes/{bucket}", allow::cluster(Verb::route), get_routing_table},

    Route{get, "/v1/cluster", monitors, get_cluster},
    Route{get, "/v1/transfers", monitors, get_transfers},
    Route{post, "/v1/cluster/stage", operators, stage_change, "dry_run", operator_body_max},
    Route{post, "/v1/cluster/plan", planners, plan_change, "", operator_body_max, query_headers},
    Route{post, "/v1/cluster/commit", operators, commit_plan, "", operator_body_max},
    Route{post, "/v1/cluster/abort", operators, abort_change, "dry_run", operator_body_max},
    Route{post, "/v1/cluster/takeover", operators, take_over_metadata, "", operator_body_max},
    Route{post, "/v1/cluster/double", operators, double_arcs, "", operator_body_max},
    Route{get, "/v1/cluster/autopilot", monitors, get_autopilot},
    Route{put, "/v1/cluster/autopilot", operators, put_autopilot, "", operator_body_max},
    Route{post, "/v1/cluster/autopilot/unmark", operators, unmark_autopilot, "", operator_body_max},
    Route{post, "/v1/cluster/autopilot/admit", operators, admit_member, "", operator_body_max},
    Route{post, "/v1/cluster/autopilot/retire", operators, retire_members, "", operator_body_max},
    Route{post, "/v1/ring/what-if", analysts, ask_what_if, "", operator_body_max, query_headers},

    Route{post, "/v1/hints/pause", operators, pause_hints, "", operator_body_max},
    Route{post, "/v1/hints/resume", operators, resume_hints, "", operator_body_max},
    Route{post, "/v1/hints/sync", operators, sync_hints, "", operator_body_max},
    Route{post, "/v1/anti-entropy/pause", operators, pause_anti_entropy, "", operator_body_max},
    Route{post, "/v1/anti-entropy/resume", operators, resume_anti_entropy, "", operator_body_max},
    Route{post, "/v1/anti-entropy/run", operators, run_anti_entropy, "", operator_body_max},
    Route{get, "/v1/debug/key/{bucket}/{key}", allow::key(Verb::read), get_key_report, "member"},

    Route{get, "/v1/auth/whoami", allow::signed_in, get_whoami},
    Route{get, "/v1/auth/can", allow::signed_in, get_access_decision, "user verb bucket key"},
    Route{get, "/v1/auth/roles", access_admins, get_roles},
    Route{get, "/v1/auth/roles/{name}", access_admins, get_role},
    Route{put, "/v1/auth/roles/{name}", access_admins, put_role, "force", role_body_max,
          entry_headers},
    Route{del, "/v1/auth/roles/{name}", access_admins, delete_role, "force"},
    Route{get, "/v1/auth/users", access_admins, get_users},
    Route{get, "/v1/auth/users/{name}", access_admins, get_user},
    Route{put, "/v1/auth/users/{name}", access_admins, put_user, "force", operator_body_max,
          entry_headers},
    Route{patch, "/v1/auth/users/{name}", access_admins, put_user, "force", operator_body_max,
          entry_headers},
    Route{del, "/v1/auth/users/{name}", access_admins, delete_user, "force"},
    Route{get, "/v1/auth/tokens", access_admins, get_tokens, "user"},
    Route{post, "/v1/auth/tokens", access_admins, create_token, "", operator_body_max},
    Route{get, "/v1/auth/tokens/{id}", access_admins, get_token},
    Route{del, "/v1/auth/tokens/{id}", access_admins, revoke_token},
    Route{get, "/v1/auth/revocations", access_admins, get_revocations},
    Route{put, "/v1/auth/revocations/{id}", access_admins, put_revocation},
    Route{del, "/v1/auth/revocations/{id}", access_admins, delete_revocation},
    Route{get, "/v1/auth/status", monitors, get_access_status},
    Route{get, "/v1/auth/export", allow::cluster(Verb::backup), export_access},
    Route{post, "/v1/auth/import", access_admins, import_access, "force", access_import_body_max},

    Route{get, "/", allow::browser_entry, get_index},
    Route{get, "/ui/", allow::anyone, get_dashboard, "*"},
    Route{get, "/ui", allow::anyone, get_way_to_dashboard, "*"},
    Route{get, "/openapi.json", allow::signed_in, get_openapi_json},
    Route{get, "/openapi.yaml", allow::signed_in, get_openapi_yaml},

    Route{get, "/metrics", allow::cluster(Verb::metrics), get_metrics},
    Route{get, "/livez", allow::anyone, get_livez, "verbose"},
    Route{get, "/readyz", allow::anyone, get_readyz, "verbose quorum"},
    Route{get, "/startupz", allow::anyone, get_startupz, "verbose"},
    Route{get, "/v1/overview", monitors, get_overview},
    Route{get, "/v1/events", monitors, get_events, "topics"},
    Route{get, "/v1/anti-entropy", monitors, get_document, "node arcs"},
    Route{get, "/v1/arcs", monitors, get_document, "node"},
    Route{post, "/v1/compact", operators, get_document, "node"},
    Route{get, "/v1/compaction", monitors, get_document, "node"},
    Route{get, "/v1/config", monitors, get_document, "node"},
    Route{post, "/v1/config/reload", operators, get_document, "node"},
    Route{get, "/v1/hints", monitors, get_document, "node"},
    Route{get, "/v1/history", monitors, get_document, "node series step"},
    Route{get, "/v1/hot-keys", monitors, get_document, "node"},
    Route{get, "/v1/liveness", monitors, get_document, "node"},
    Route{get, "/v1/transfers/incoming", monitors, get_document, "node"},
    Route{get, "/v1/log", monitors, get_document, "node level lines"},
    Route{get, "/v1/scrub", monitors, get_document, "node"},
    Route{post, "/v1/scrub/pause", operators, control_scrub, "node kind"},
    Route{post, "/v1/scrub/resume", operators, control_scrub, "node kind"},
    Route{post, "/v1/scrub/start", operators, control_scrub, "node kind"},
    Route{get, "/v1/sightings", monitors, get_document, "node of"},
    Route{get, "/v1/slow", monitors, get_document, "node"},
    Route{get, "/v1/usage", monitors, get_usage, "limit"},
    Route{get, "/v1/workers", monitors, get_document, "node"},
    Route{get, "/v1/buckets/{bucket}/size", allow::bucket_member, get_bucket_size},
    Route{get, "/v1/buckets/{bucket}/largest", allow::bucket(Verb::list), get_largest},
    Route{get, "/v1/used-buckets", allow::cluster({Verb::monitor, Verb::backup}), get_used_buckets,
          "node cursor"},
    Route{get, "/v1/encryption", allow::cluster({Verb::monitor, Verb::backup}), get_document,
          "node"},
    Route{post, "/v1/encryption/rewrite", operators, get_document, "node"},
};

}  // namespace

std::span<const Route> routes() { return table; }

}  // namespace ouro::api
