// The requests of indexes and queries.
#pragma once

#include "client/sdk/json_codec.hpp"
#include "client/sdk/transport.hpp"

#include <ouro/sdk/query.hpp>

#include <string>
#include <string_view>

namespace ouro::sdk {

/// The next page of matches, or of their `totals` unless that is null. Advances `pager`.
Outcome<QueryPage> read_query_page(Transport& transport, const std::string& bucket,
                                   QueryOptions options, Pager& pager,
                                   const AggregateOptions* totals);

/// Without a `patch`, it removes the keys.
Outcome<Request> update_request(const std::string& bucket, const Selection& selection,
                                std::optional<std::string_view> patch);

/// Sends `request` to the index `name`, which must not be empty.
Outcome<Response> send_to_index(Transport& transport, const std::string& bucket,
                                std::string_view name, Request request);

}  // namespace ouro::sdk
