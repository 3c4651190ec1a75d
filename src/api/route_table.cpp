#include "api/admin/cluster_request_json.hpp"
#include "api/data/batch_json.hpp"
#include "api/http/routes.hpp"

#include <array>

namespace ouro::api {
namespace {

constexpr HttpMethod get = HttpMethod::get;
constexpr HttpMethod put = HttpMethod::put;
constexpr HttpMethod post = HttpMethod::post;
constexpr HttpMethod del = HttpMethod::del;

constexpr std::string_view reading = "r pr consistency timeout";
constexpr std::string_view writing = "w pw durability sloppy consistency timeout";
constexpr std::string_view listing =
    "prefix start end limit cursor values reverse order partial r consistency timeout";

constexpr std::string_view value_headers = "Ouro-Context Idempotency-Key Ouro-TTL Ouro-Meta-*";
// Repeating a request that changes nothing is always safe.
constexpr std::string_view query_headers = "Idempotency-Key";

// What is asked most stands first.
constexpr std::array table{
    Route{get, "/v1/kv/{bucket}/{key}", get_value, reading, 0, "If-Match"},
    Route{put, "/v1/kv/{bucket}/{key}", put_value, writing, kv::value_size_max, value_headers},
    // A delete has no value for Ouro-TTL and Ouro-Meta-* to describe, so they change nothing.
    Route{del, "/v1/kv/{bucket}/{key}", delete_value, writing, 0, value_headers},

    Route{get, "/v1/kv/{bucket}", list_keys, listing},
    Route{post, "/v1/kv/{bucket}", add_value, writing, kv::value_size_max, value_headers},
    Route{post, "/v1/batch", run_batch, "", batch_body_max, "Idempotency-Key"},
    Route{get, "/v1/watch/{bucket}", watch_bucket, "prefix since feed timeout"},

    Route{get, "/v1/buckets", get_buckets},
    Route{put, "/v1/buckets", put_defaults, "", operator_body_max},
    Route{get, "/v1/buckets/{bucket}", get_bucket},
    Route{put, "/v1/buckets/{bucket}", put_bucket, "", operator_body_max},
    Route{del, "/v1/buckets/{bucket}", delete_bucket, "keep"},

    Route{get, "/v1/ring", get_ring},
    Route{get, "/v1/ring/locate/{bucket}/{key}", get_place},

    Route{get, "/v1/cluster", get_cluster},
    Route{get, "/v1/transfers", get_transfers},
    Route{post, "/v1/cluster/stage", stage_change, "", operator_body_max},
    Route{post, "/v1/cluster/plan", plan_change, "", operator_body_max, query_headers},
    Route{post, "/v1/cluster/commit", commit_plan, "", operator_body_max},
    Route{post, "/v1/cluster/abort", abort_change, "", operator_body_max},
    Route{post, "/v1/cluster/double", double_arcs, "", operator_body_max},
    Route{post, "/v1/ring/what-if", ask_what_if, "", operator_body_max, query_headers},

    Route{post, "/v1/hints/pause", pause_hints, "", operator_body_max},
    Route{post, "/v1/hints/resume", resume_hints, "", operator_body_max},
    Route{post, "/v1/hints/sync", sync_hints, "", operator_body_max},
    Route{post, "/v1/anti-entropy/pause", pause_anti_entropy, "", operator_body_max},
    Route{post, "/v1/anti-entropy/resume", resume_anti_entropy, "", operator_body_max},
    Route{post, "/v1/anti-entropy/run", run_anti_entropy, "", operator_body_max},
    Route{get, "/v1/debug/key/{bucket}/{key}", get_key_report},

    Route{get, "/", get_index},
    Route{get, "/ui/", get_dashboard, "*"},
    Route{get, "/ui", get_way_to_dashboard, "*"},
    Route{get, "/openapi.json", get_openapi_json},
    Route{get, "/openapi.yaml", get_openapi_yaml},

    Route{get, "/metrics", get_metrics},
    Route{get, "/livez", get_livez, "verbose"},
    Route{get, "/readyz", get_readyz, "verbose"},
    Route{get, "/startupz", get_startupz, "verbose"},
    Route{get, "/v1/overview", get_overview},
    Route{get, "/v1/events", get_events, "topics"},
    Route{get, "/v1/anti-entropy", get_document, "node arcs"},
    Route{get, "/v1/arcs", get_document, "node"},
    Route{post, "/v1/compact", get_document, "node"},
    Route{get, "/v1/compaction", get_document, "node"},
    Route{get, "/v1/config", get_document, "node"},
    Route{post, "/v1/config/reload", get_document, "node"},
    Route{get, "/v1/hints", get_document, "node"},
    Route{get, "/v1/history", get_document, "node series step"},
    Route{get, "/v1/hot-keys", get_document, "node"},
    Route{get, "/v1/liveness", get_document, "node"},
    Route{get, "/v1/transfers/incoming", get_document, "node"},
    Route{get, "/v1/log", get_document, "node level lines"},
    Route{get, "/v1/sightings", get_document, "node of"},
    Route{get, "/v1/slow", get_document, "node"},
    Route{get, "/v1/used-buckets", get_used_buckets, "node cursor"},
};

}  // namespace

std::span<const Route> routes() { return table; }

}  // namespace ouro::api
