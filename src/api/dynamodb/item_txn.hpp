// Turns actions on items into a transaction of their bucket, and interprets its outcome. Pure.
#pragma once

#include "api/dynamodb/item_request.hpp"
#include "strong/request.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace ouro::api::ddb {

/// `actions` are bound: all of the request's, or one of a batch. The result is the same in every
/// attempt, as a receipt requires. `invocation` identifies the client's call.
strong::Txn txn_of(const ItemRequest& request, std::span<const ItemAction> actions,
                   std::string_view user, std::string_view invocation);

/// Stores the results of that transaction in the actions, or returns the client's error.
std::optional<ApiError> settle_actions(ItemRequest& request, std::span<ItemAction> actions,
                                       strong::Outcome<strong::TxnResult> outcome);

/// The error for a request whose action at `index` does not fit its table or its item.
ApiError invalid_action(const ItemRequest& request, std::size_t index, std::string message);

/// The error of a whole batch that has run. Nothing if its failed actions, if any, can be reported
/// as unprocessed. `retried`: the client has sent the batch before.
std::optional<ApiError> batch_error(const ItemRequest& request, bool retried);

}  // namespace ouro::api::ddb
