// A request for one key as the coordinator understands it, and its outcome as HTTP does.
//
// Pure, and the only way for both: so an operation of a batch is read, refused and answered exactly
// as if it had been sent alone.
#pragma once

#include "api/data/kv_fields.hpp"
#include "api/data/value_response.hpp"
#include "api/http/problem.hpp"
#include "cluster/state/view.hpp"
#include "kv/request.hpp"
#include "runtime/http.hpp"

#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::api {

using KvOperation = std::variant<kv::Get, kv::Put, kv::Remove>;

/// What a request asks for, and its fields, on which the answer depends.
struct KvOrder {
  KvOperation operation;
  KvFields fields;  ///< Views of the request.
};

/// The Content-Type of a write, or the default.
std::string stored_content_type(const KvFields& fields);
/// Whether Ouro-TTL is "keep".
bool keeps_ttl(const KvFields& fields);
/// Ouro-TTL in seconds; nothing if it is absent or "keep". Problem: bad_ttl.
Checked<std::optional<std::uint64_t>> read_ttl(const KvFields& fields);
/// Adds the SHA-256 of the value to its metadata, unless one was stored with it.
Task<void> add_digest(kv::FoundValue& value);

/// Takes the body of a write as it is: what was encoded must have been decoded. Problems:
/// those of read_fields() and read_terms(), bad_ttl, cas_needs_strong and wrong_type.
Checked<KvOrder> read_order(HttpRequest& request, kv::KeyName&& name,
                            const std::vector<std::pair<std::string, std::string>>& query,
                            const cluster::View& view, NodeId self);

HttpResponse response_of(kv::Outcome<kv::Found> outcome, const KvFields& fields,
                         const Asked& asked);
HttpResponse response_of(const kv::Outcome<kv::Written>& outcome, const Asked& asked);

}  // namespace ouro::api
