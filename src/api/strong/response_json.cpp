#include "api/strong/response_json.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/json_text.hpp"
#include "api/http/meta_json.hpp"
#include "api/http/value_meta.hpp"
#include "api/strong/strong_call.hpp"
#include "base/base64.hpp"
#include "strong/growth_status.hpp"

#include <algorithm>
#include <array>

namespace ouro::api {
namespace {

void put_revision(std::string& out, std::string_view name, strong::Revision revision) {
  put_json_name(out, name);
  put_json_text(out, strong::format_revision(revision));
}

/// A range exists even if it has no keys, so its status is always 200.
void put_range_result(std::string& out, const strong::RangeResult& range, bool gets) {
  out.append(R"({"status":200,"count":)").append(std::to_string(range.count));
  if (gets) {
    put_revision(out, "etag", range.etag);
    out += R"(,"items":[)";
    for (const strong::Listed& item : range.items) {
      if (out.back() != '[') out += ',';
      const std::size_t begin = out.size();
      put_json_bytes(out, "key", item.key);
      out[begin] = '{';  // instead of the comma
      put_revision(out, "etag", item.value.etag);
      if (!range.keys_only) put_json_bytes(out, "value", item.value.bytes.view());
      put_json_bytes(out, "content_type", item.value.content_type);
      out += '}';
    }
    out += ']';
  }
  out += '}';
}

void put_txn_result(std::string& out, const strong::OperationResult& result) {
  using Kind = strong::Operation::Kind;
  if (result.range) return put_range_result(out, *result.range, result.kind == Kind::get);
  const bool needs_key = result.kind == Kind::get || result.kind == Kind::remove;
  const bool has_value = result.kind == Kind::get || result.kind == Kind::add;
  if (needs_key && !result.existed) {
    out += R"({"status":404})";
    return;
  }
  out += R"({"status":)";
  out += has_value ? "200" : result.existed ? "204" : "201";
  if (result.kind != Kind::remove) put_revision(out, "etag", result.value.etag);
  if (has_value) put_json_bytes(out, "value", result.value.bytes.view());
  if (result.kind == Kind::get) put_json_bytes(out, "content_type", result.value.content_type);
  out += '}';
}

/// If "meta" cannot show it exactly, "meta_base64" has the stored form, as in an export.
void put_snapshot_meta(std::string& out, std::string_view meta) {
  if (const Json items = meta_json(meta); !items.empty()) {
    put_json_name(out, "meta");
    out += items.dump(-1, ' ', false, Json::error_handler_t::replace);
  }
  if (!fits_json_object(meta))
    put_json_bytes(out, "meta_base64", encode_base64(meta, Base64::standard));
}

void put_strong_item(std::string& out, const strong::Listed& listed, const strong::List& list,
                     WallTime now) {
  const kv::FoundValue value = found_value(listed.value, now);
  const std::size_t begin = out.size();
  put_json_bytes(out, "key", listed.key);
  out[begin] = '{';  // instead of the comma
  put_revision(out, "etag", listed.value.etag);
  out.append(R"(,"size":)").append(std::to_string(listed.size));
  put_json_bytes(out, "content_type", value.content_type);
  put_json_bytes(out, "last_modified", rfc3339(value.modified));
  if (value.expires != 0) put_json_bytes(out, "expires", rfc3339(value.expires));
  if (list.snapshot) put_snapshot_meta(out, value.meta);
  if (list.snapshot && listed.value.lease != 0) put_revision(out, "lease", listed.value.lease);
  if (list.values) put_json_bytes(out, "value", value.value.view());
  out += '}';
}

void put_holder(Json& object, strong::Revision lease, strong::Revision token) {
  object["lease"] = strong::format_revision(lease);
  object["token"] = strong::format_revision(token);
}

Json node_name_or_null(const cluster::View& view, NodeId id) {
  const cluster::Node* const node = view.node(id);
  return node != nullptr ? Json(node->name) : Json();
}

Json shard_json(const strong::ShardStatus& status, const cluster::View& view) {
  constexpr std::array<const char*, 4> states{"ok", "moving", "unavailable", "incoming"};
  const auto count = [](const std::optional<std::uint64_t>& number) {
    return number ? Json(*number) : Json();
  };
  const auto names = [&view](const std::vector<NodeId>& nodes) {
    Json list = Json::array();
    for (const NodeId id : nodes) list.push_back(node_name_or_null(view, id));
    return list;
  };
  return {{"shard", status.shard},
          {"state", states.at(static_cast<std::size_t>(status.state))},
          {"leader", status.leader ? node_name_or_null(view, *status.leader) : Json()},
          {"term", count(status.term)},
          {"voters", names(status.voters)},
          {"learners", names(status.learners)},
          {"bytes", count(status.bytes)},
          {"prepared", count(status.prepared)},
          {"lagging", names(status.lagging)},
          {"first_token", hex16(status.first_token)}};
}

}  // namespace

kv::FoundValue found_value(strong::Value value, WallTime now) {
  return {std::move(value.bytes),
          std::move(value.content_type),
          strong::format_revision(value.etag),
          value.modified,
          value.ttl_ms == 0 ? 0 : now + value.ttl_ms * 1000,
          std::move(value.meta),
          value.partial_size};
}

std::string txn_result_json(const strong::TxnResult& result) {
  std::string out = result.succeeded ? R"({"succeeded":true)" : R"({"succeeded":false)";
  out += R"(,"compared":[)";
  for (const bool passed : result.compared) {
    if (out.back() != '[') out += ',';
    out += passed ? "true" : "false";
  }
  out += R"(],"results":[)";
  for (const strong::OperationResult& each : result.results) {
    if (out.back() != '[') out += ',';
    put_txn_result(out, each);
  }
  out += "]}\n";
  return out;
}

std::string lease_json(const strong::Lease& lease, bool detailed) {
  Json document{{"lease", strong::format_revision(lease.id)}, {"ttl", lease.ttl_seconds}};
  if (detailed) {
    document["remaining_ms"] = lease.remaining_ms;
    document["locks"] = lease.locks;
  }
  return dump_json(document);
}

std::string lock_grant_json(const strong::LockGrant& grant) {
  Json document = Json::object();
  put_holder(document, grant.lease, grant.token);
  if (grant.position != 0) document["position"] = grant.position;
  return dump_json(document);
}

std::string held_lock_json(const strong::HeldLock& lock) {
  Json document = Json::object();
  put_holder(document, lock.lease, lock.token);
  document["waiters"] = lock.waiters;
  return dump_json(document);
}

std::string held_locks_json(const strong::HeldLocks& held) {
  Json locks = Json::array();
  for (const strong::HeldLock& lock : held.locks) {
    Json entry{{"name", lock.name}};
    put_holder(entry, lock.lease, lock.token);
    entry["waiters"] = lock.waiters;
    if (!lock.user.empty()) entry["user"] = lock.user;
    locks.push_back(std::move(entry));
  }
  return dump_json(Json{{"locks", std::move(locks)}, {"more", held.more}});
}

std::string strong_listing_json(const strong::Listing& listing, const strong::List& list,
                                WallTime now) {
  std::string out = R"({"items":[)";
  for (const strong::Listed& listed : listing.items) {
    if (out.back() != '[') out += ',';
    put_strong_item(out, listed, list, now);
  }
  out += listing.more ? R"(],"more":true)" : R"(],"more":false)";
  if (listing.more) put_json_bytes(out, "cursor", listing.cursor);
  put_json_bytes(out, "scan", listing.partition ? "partition" : "cluster");
  put_json_bytes(out, "order", "key");
  if (!listing.since.empty()) put_json_bytes(out, "since", listing.since);
  out += "}\n";
  return out;
}

std::string strong_listing_lines(const strong::Listing& listing, const strong::List& list,
                                 WallTime now) {
  std::string lines;
  if (list.cursor.empty() && !listing.since.empty())
    lines = dump_json(Json{{"since", listing.since}});
  for (const strong::Listed& listed : listing.items) {
    put_strong_item(lines, listed, list, now);
    lines += '\n';
  }
  return lines;
}

std::string shards_json(const std::vector<strong::ShardStatus>& shards, const cluster::View& view,
                        std::string_view bucket) {
  Json list = Json::array();
  for (const strong::ShardStatus& status : shards) list.push_back(shard_json(status, view));
  Json document{{"shards", std::move(list)}};
  if (const auto growth = strong::growth_status(shards, view.bucket(bucket).shards))
    document["growth"] = {
        {"to", growth->to},
        {"percent", growth->percent},
        {"waiting_for", growth->waiting_for.empty() ? Json() : Json(growth->waiting_for)}};
  return dump_json(document);
}

std::string recovered_json(const std::vector<unsigned>& shards) {
  return dump_json(Json{{"recovered", shards}});
}

}  // namespace ouro::api
