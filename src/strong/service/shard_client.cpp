#include "strong/service/shard_client.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/inbox.hpp"
#include "strong/model/encoding.hpp"
#include "strong/model/index/claims.hpp"
#include "strong/model/rows.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace ouro::strong {
namespace {

/// Lets a call that times out report its own failure.
constexpr Duration call_report_grace = std::chrono::milliseconds(25);

using IndexedResponses = Inbox<std::pair<std::size_t, ShardResponse>>;

Task<void> call_into(ShardClient& client, LeaderCall call, std::size_t index,
                     std::shared_ptr<IndexedResponses> responses) {
  ShardResponse response = co_await client.call(std::move(call));
  responses->send({index, std::move(response)});
}

Task<void> call_and_forget(ShardClient& client, LeaderCall call) {
  static_cast<void>(co_await client.call(std::move(call)));
}

}  // namespace

SharedBytes BucketRoute::encode(const ShardRequest& request) const {
  return encode_shard_request(request, layout.splits);
}

ShardClient::ShardClient(Router& router, const cluster::Metadata& metadata, Loop& loop)
    : router_(router),
      metadata_(metadata),
      clock_(loop.clock()),
      queue_(loop.queue()),
      nursery_(loop.executor(), loop.clock()) {}

Outcome<BucketRoute> ShardClient::route(const std::string& bucket) const {
  const std::shared_ptr<const cluster::View> view = metadata_.view();
  const cluster::StrongBucket* const strong = view->strong(bucket);
  const cluster::RestoreLocks locks = view->restore_locks(bucket);
  if (strong == nullptr)
    return Failure{
        FailureCode::not_strong,
        "this request needs a bucket that was created with conflict=strong, or converted with: " +
            cluster::convert_command(bucket)};
  if (strong->phase == cluster::StrongPhase::creating)
    return Failure{FailureCode::no_leader, "the bucket is being created; retry shortly"};
  const cluster::BucketProperties& properties = view->bucket(bucket);
  Splits splits = splits_of(*strong);
  if (const auto learned = learned_.find(strong->first_era);
      learned != learned_.end() && learned->second.recovered_era == strong->recovered_era)
    splits.merge(learned->second.splits);
  return BucketRoute{
      {bucket, properties.placement, view->hash_seed(), strong->first_shards(), splits},
      strong->first_era,
      properties.watch,
      view->has_regions(),
      view->founding_mark(),
      {locks.begin(), locks.end()},
      limits_of(properties),
      properties.type == cluster::BucketType::dynamodb};
}

bool ShardClient::refresh(BucketRoute& stale) const {
  const Outcome<BucketRoute> current = route(stale.layout.bucket);
  if (!current || current->first_era != stale.first_era) return false;
  return std::exchange(stale.layout.splits, current->layout.splits) != current->layout.splits;
}

void ShardClient::learn(const ShardAddress& child) {
  const std::shared_ptr<const cluster::View> view = metadata_.view();
  const auto is_current = [&view](const std::string& bucket, Era first_era) {
    return view->strong(bucket) != nullptr && view->strong(bucket)->first_era == first_era;
  };
  std::erase_if(learned_,
                [&](const auto& each) { return !is_current(each.second.bucket, each.first); });
  Outcome<BucketRoute> known = route(child.bucket);
  if (!known || !is_current(child.bucket, child.first_era)) return;
  known->layout.learn(child.shard);
  learned_[child.first_era] = {child.bucket, view->strong(child.bucket)->recovered_era,
                               known->layout.splits};
}

bool ShardClient::reroute(LeaderCall& call) const {
  Splits used;
  const std::optional<ShardRequest> request = decode_shard_request(call.request, used);
  const Outcome<BucketRoute> current = route(call.to.bucket);
  if (!request || !current || current->first_era != call.to.first_era ||
      current->layout.splits == used)
    return false;
  if (const auto* const txn = std::get_if<TxnCall>(&*request))
    call.to.shard = home_of(*txn, current->layout);
  else if (!std::holds_alternative<PollCall>(*request))
    return false;
  call.request = current->encode(*request);
  return true;
}

bool ShardClient::extend(LeaderCall& call, Additions additions) const {
  std::optional<ShardRequest> request = decode_shard_request(call.request);
  const Outcome<BucketRoute> current = route(call.to.bucket);
  if (!request || !current || current->first_era != call.to.first_era) return false;
  auto* const txn = std::get_if<TxnCall>(&*request);
  if (txn == nullptr) return false;
  txn->additions = std::move(additions);
  call.to.shard = home_of(*txn, current->layout);
  call.request = current->encode(*request);
  return true;
}

std::optional<Failure> ShardClient::check_restore(const LeaderCall& call) const {
  if (!call.yields_to_restore || view()->restore_locks(call.to.bucket).empty()) return std::nullopt;
  const Outcome<BucketRoute> current = route(call.to.bucket);
  const std::optional<ShardRequest> request = decode_shard_request(call.request);
  const auto* const txn = request ? std::get_if<TxnCall>(&*request) : nullptr;
  return current && txn != nullptr ? current->check_restore(txn->txn) : std::nullopt;
}

Task<ShardResponse> ShardClient::call(LeaderCall call) {
  RetryState retry(call.kind);
  unsigned extensions = 0;
  while (true) {
    Task<Result<SharedBytes>> attempt =
        router_.call(call.to, call.request, call.deadline, call.search_pause,
                     [this, &call] { return !check_restore(call); });
    const Result<SharedBytes> result = co_await std::move(attempt);
    ShardResponse response = decode_shard_response(result);
    if (auto* const additions = std::get_if<Additions>(&response)) {
      if (extensions++ < addition_rounds_max && extend(call, std::move(*additions))) continue;
      response = claims_unsettled();
    }
    Failure* const failure = std::get_if<Failure>(&response);
    if (failure == nullptr) co_return response;
    if (failure->moved != 0) {
      learn({call.to.bucket, call.to.first_era, failure->moved});
      if (reroute(call)) continue;
      co_return retry.conclude(std::move(*failure));
    }
    const bool again = retry.may_retry(*failure);
    if (std::optional<Failure> locked = again ? check_restore(call) : std::nullopt)
      co_return retry.conclude(std::move(*locked));
    const std::optional<Duration> pause = retry.pause(call.deadline - clock_.now());
    if (!again || closed_ || !pause) co_return retry.conclude(std::move(*failure));
    co_await sleep_until(clock_, clock_.now() + *pause);
  }
}

Task<std::vector<ShardResponse>> ShardClient::call_all(std::vector<LeaderCall> calls) {
  const Failure missing{FailureCode::timeout, "a shard's leader did not respond in time"};
  std::vector<ShardResponse> responses(calls.size(), missing);
  const auto inbox = std::make_shared<IndexedResponses>(clock_);
  Instant deadline = clock_.now();
  for (std::size_t index = 0; index < calls.size(); ++index) {
    deadline = std::max(deadline, calls[index].deadline + call_report_grace);
    nursery_.spawn(call_into(*this, std::move(calls[index]), index, inbox));
  }
  for (std::size_t left = calls.size(); left > 0; --left) {
    auto next = co_await inbox->next(deadline);
    if (!next) break;
    responses[next->first] = std::move(next->second);
  }
  co_return responses;
}

void ShardClient::notify(LeaderCall call) {
  if (!closed_) nursery_.spawn(call_and_forget(*this, std::move(call)));
}

Task<void> ShardClient::close() {
  closed_ = true;
  return nursery_.close();
}

}  // namespace ouro::strong
