#include "api/dynamodb/item_txn.hpp"

#include "api/dynamodb/json_output.hpp"
#include "base/coding.hpp"
#include "base/sha256.hpp"
#include "base/text.hpp"
#include "dynamodb/encoding.hpp"
#include "dynamodb/stored.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace ouro::api::ddb {
namespace {

constexpr std::uint64_t client_token_ttl_seconds = 600;
/// A longer idempotency key is hashed.
constexpr std::size_t plain_idempotency_key_max = 128;
constexpr const char* condition_failed_text = "The conditional request failed";

struct CancellationReason {
  std::string_view code = "None";
  std::string message{};
  std::string item{};  // the member "Item" after a comma, or empty
};

ApiError cancellation(const std::vector<CancellationReason>& reasons) {
  std::string codes, list = R"(,"CancellationReasons":[)";
  for (const CancellationReason& reason : reasons) {
    codes.append(codes.empty() ? "" : ", ").append(reason.code);
    put_json_text(begin_member(begin_element(list) += '{', "Code"), reason.code);
    if (!reason.message.empty()) put_json_text(begin_member(list, "Message"), reason.message);
    list.append(reason.item) += '}';
  }
  ApiError error("TransactionCanceledException",
                 "Transaction cancelled, please refer cancellation reasons for specific reasons [" +
                     codes + "]");
  error.members = std::move(list) + ']';
  return error;
}

std::string scoped_to(std::string_view user, std::string_view id) {
  std::string scoped;
  put_sized(scoped, user);
  scoped += id;
  return scoped;
}

std::string short_digest(std::string_view bytes) {
  return to_hex(view_of(sha256(bytes)).substr(0, 16));
}

/// The item of a put, or the changes of an update.
std::string payload_of(const ItemAction& action) {
  if (action.kind == ItemAction::Kind::put) return dynamodb::to_stored(action.item);
  if (action.kind != ItemAction::Kind::update) return {};
  return dynamodb::encode_update(*action.expressions.update, action.item);
}

/// Of the decoded actions, because SDKs may order the members of a map differently each time.
std::string request_digest(std::span<const ItemAction> actions) {
  std::string all;
  for (const ItemAction& action : actions) {
    const auto& condition = action.expressions.condition;
    all += static_cast<char>(action.kind);
    put_sized(all, action.key);
    put_sized(all, payload_of(action));
    put_sized(all, condition ? dynamodb::encode_condition(*condition) : "");
  }
  return short_digest(all);
}

strong::Operation operation_for(const ItemAction& action, const ItemRequest& request) {
  using Kind = strong::Operation::Kind;
  strong::Operation operation{.key = action.key};
  if (!action.writes()) return operation;
  operation.kind = Kind::remove;
  if (action.kind != ItemAction::Kind::remove) {
    operation.kind = action.kind == ItemAction::Kind::put ? Kind::put : Kind::update;
    operation.value = SharedBytes(payload_of(action));
    operation.content_type = dynamodb::item_content_type;
  }
  operation.returns = action.returns;
  if (request.capacity != CapacityDetail::none)
    operation.returns = std::max(action.returns, Returns::sizes);
  // The response derives the new item, and the values to return, from the old one.
  if (request.counts_index_writes()) operation.returns = Returns::all_old;
  return operation;
}

/// A receipt is scoped to its keys, and so would miss a token that is reused for other items. The
/// token therefore has a key of its own, which comes last in all three lists.
void add_client_token(strong::Txn& txn, const std::string& key, std::string digest) {
  txn.compare.push_back({.key = key, .exists = false});
  txn.then.push_back({.kind = strong::Operation::Kind::put,
                      .key = key,
                      .value = SharedBytes(std::move(digest)),
                      .content_type = "text/plain",
                      .ttl_seconds = client_token_ttl_seconds});
  txn.otherwise.push_back({.key = key});
}

bool has_compare(const ItemAction& action) { return action.expressions.condition.has_value(); }
bool has_then(const ItemAction& action) { return action.kind != ItemAction::Kind::check; }
bool has_otherwise(const ItemAction& action) {
  return has_compare(action) && action.returns_on_failure;
}

bool is_complete(const strong::TxnResult& result, std::span<const ItemAction> actions, bool token) {
  const auto count = [&](auto has) {
    return std::ranges::count_if(actions, has) + (token ? 1 : 0);
  };
  return std::ssize(result.compared) == count(has_compare) &&
         std::ssize(result.results) == count(result.succeeded ? has_then : has_otherwise);
}

ApiError failed_conditions(const ItemRequest& request, const strong::TxnResult& result) {
  std::vector<CancellationReason> reasons;
  std::size_t compares = 0, reads = 0, json_size = 0;
  for (const ItemAction& action : request.actions) {
    CancellationReason& reason = reasons.emplace_back();
    const auto* const old = has_otherwise(action) ? &result.results[reads++] : nullptr;
    if (!has_compare(action) || result.compared[compares++]) continue;
    reason = {"ConditionalCheckFailed", condition_failed_text};
    if (old == nullptr || !old->existed) continue;
    put_json_name(reason.item, "Item");
    if (!dynamodb::append_stored_as_wire(reason.item, old->value.bytes)) return corrupt_item();
    json_size += reason.item.size();
    if (json_size > items_json_size_max) return transaction_response_too_large();
  }
  if (request.form == ItemRequest::Form::transaction) return cancellation(reasons);
  ApiError error("ConditionalCheckFailedException", condition_failed_text);
  error.members = std::move(reasons.front().item);
  return error;
}

ApiError failed_txn(const ItemRequest& request, const strong::Failure& failure) {
  if (failure.code == strong::FailureCode::invalid_item && !failure.indeterminate)
    for (std::size_t index = 0, operations = 0; index < request.actions.size(); ++index)
      if (has_then(request.actions[index]) && operations++ == failure.operation)
        return invalid_action(request, index, failure.detail);
  return error_of(failure);
}

}  // namespace

strong::Txn txn_of(const ItemRequest& request, std::span<const ItemAction> actions,
                   std::string_view user, std::string_view invocation) {
  strong::Txn txn;
  for (const ItemAction& action : actions) {
    if (has_compare(action))
      txn.compare.push_back(
          {.key = action.key,
           .target = strong::Compare::Target::condition,
           .value = SharedBytes(dynamodb::encode_condition(*action.expressions.condition))});
    if (has_then(action)) txn.then.push_back(operation_for(action, request));
    if (has_otherwise(action)) txn.otherwise.push_back({.key = action.key});
  }
  if (request.reads()) return txn;
  if (!request.token.empty())
    add_client_token(txn, '!' + short_digest(scoped_to(user, request.token)),
                     request_digest(actions));
  if (txn.then.empty()) return txn;  // checks alone need no receipt
  txn.idempotency_key = scoped_to(user, invocation);
  if (txn.idempotency_key.size() > plain_idempotency_key_max)
    txn.idempotency_key = short_digest(txn.idempotency_key);
  return txn;
}

std::optional<ApiError> settle_actions(ItemRequest& request, std::span<ItemAction> actions,
                                       strong::Outcome<strong::TxnResult> outcome) {
  if (!outcome) return failed_txn(request, outcome.error());
  if (!is_complete(*outcome, actions, !request.token.empty()))
    return unknown_outcome("A shard's leader sent an incomplete result");
  if (outcome->succeeded) {
    auto result = outcome->results.begin();
    for (ItemAction& action : actions)
      if (has_then(action)) action.result = std::move(*result++);
    return std::nullopt;
  }
  if (request.token.empty() || outcome->compared.back())
    return failed_conditions(request, *outcome);
  if (outcome->results.back().value.bytes.view() != request_digest(actions))
    return ApiError("IdempotentParameterMismatchException",
                    "The ClientRequestToken was used for another request in the last ten minutes");
  request.replayed = true;
  return std::nullopt;
}

ApiError invalid_action(const ItemRequest& request, std::size_t index, std::string message) {
  if (request.form != ItemRequest::Form::transaction) return invalid(std::move(message));
  std::vector<CancellationReason> reasons(request.actions.size());
  reasons[index] = {"ValidationError", std::move(message)};
  return cancellation(reasons);
}

std::optional<ApiError> batch_error(const ItemRequest& request, bool retried) {
  const ApiError* worst = nullptr;
  bool any_done = false;
  for (const ItemAction& action : request.actions) {
    if (!action.failure)
      any_done = true;
    else if (action.failure->problem.indeterminate)
      return action.failure;
    else if (worst == nullptr || action.failure->problem.status > worst->problem.status)
      worst = &*action.failure;
  }
  if (worst == nullptr) return std::nullopt;
  if (!any_done) return *worst;
  // Unprocessed items are resent as a new call, but an earlier attempt may have applied this one.
  if (retried && !request.reads() && worst->problem.status >= 500)
    return unknown_outcome("A part of the batch was written: " + worst->problem.detail);
  return std::nullopt;
}

}  // namespace ouro::api::ddb
