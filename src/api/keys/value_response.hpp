// What does a client hear of the key that it read or wrote?
//
// Pure, like respond.hpp.
#pragma once

#include "api/data/kv_fields.hpp"
#include "api/http/respond.hpp"
#include "api/keys/key_request.hpp"
#include "kv/request.hpp"

namespace ouro::api {

// The details of status 404.
constexpr std::string_view nothing_to_read =
    "the key does not exist: PUT a value to it to create it";
constexpr std::string_view nothing_to_delete =
    "there was nothing to delete: the key does not exist";

/// 200 one value, 206 a part of it, 304 the client has it, 300 siblings as JSON or, for a client
/// that asks for it, as multipart/mixed, 409 siblings for a client that takes neither, 404, 412,
/// 416. `fields` are those of the request.
HttpResponse found_response(kv::Found found, const KvFields& fields, const Asked& asked);

/// 404 for a read that had its quorum and found no value.
HttpResponse absent_response(const kv::Found& found, std::string_view detail, const Asked& asked);

/// PUT and POST: 201 created, 204 replaced. DELETE: 204, or 404 when there was nothing to delete.
HttpResponse written_response(const kv::Written& written, const Asked& asked);

/// Whether a value, field or member that was acknowledged before its removal can outlive it: the
/// request had no context, and reached no majority of the primaries or has
/// kv::Written::may_have_missed.
bool value_may_return(const KeyRequest& request, const kv::Written& written,
                      bool removes_members = false);

/// Turns the response to a write into that to an increment: 200 with the decimal sum.
void set_sum(HttpResponse& response, SharedBytes sum);

/// Shows the value that was written, for Prefer: return=representation; unless it has siblings now,
/// which only a read can show.
void add_representation(HttpResponse& response, kv::FoundValue value, const kv::Written& written);

}  // namespace ouro::api
