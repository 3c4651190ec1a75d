// The rounds of a backup's feed. A round can take many requests, so the token of a feed with an
// unfinished one is POSITION.BEGAN.GOAL.
#include "base/text.hpp"
#include "kv/feed/client_feed.hpp"
#include "kv/model/failure.hpp"
#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::kv {

Task<Outcome<FeedCursor>> ClientFeed::resolve(std::string token, Instant deadline) {
  const std::size_t first = token.find('.'), last = token.rfind('.');
  if (request_.records && first != last) {
    const auto began = parse_integer<WallTime>(token.substr(first + 1, last - first - 1));
    if (!began) co_return invalid_request("the cursor is damaged");
    const std::string goal_token = token.substr(last + 1);
    Outcome<FeedCursor> goal = co_await issuer_.resolve(goal_token, deadline);
    if (!goal && goal.error().code != FailureCode::cursor_too_old) co_return goal.error();
    // Otherwise a new round begins.
    if (goal && goal->region == region_in(*context_.with.metadata.view()))
      round_ = Round{*began, *std::move(goal), goal_token};
    token.resize(first);
  }
  co_return co_await issuer_.resolve(std::move(token), deadline);
}

// A continued round is surveyed again, or it could wait for ever for a write that no majority had.
Task<std::optional<Failure>> ClientFeed::begin_round(Instant deadline) {
  const std::shared_ptr<const cluster::View> view = subscription_->follower().view();
  if (!round_) round_ = Round{context_.clock().wall()};
  FeedCursor goal = position();
  Outcome<SurveyedArcs> surveyed = co_await survey(arcs_in(*view), deadline);
  if (!surveyed) co_return surveyed.error();
  for (auto& [arc, clocks] : *surveyed) {
    if (const std::optional<DotSet> earlier = round_->goal.told(arc, goal.arc_count))
      goal.arcs[arc] = earlier->intersection(clocks.possibly_agreed);
    else
      goal.arcs[arc] = std::move(clocks.possibly_agreed);
  }
  goal.listing.reset();
  round_->goal = std::move(goal);
  co_return std::nullopt;
}

bool ClientFeed::has_finished_round(ring::Arc arc, const DotSet& told) const {
  if (!round_) return false;
  const std::optional<DotSet> goal =
      round_->goal.told(arc, subscription_->follower().view()->ring().arc_count());
  return goal && told.covers(*goal);
}

Task<Outcome<std::string>> ClientFeed::cursor_with_round(Instant deadline) {
  Outcome<std::string> token = co_await issuer_.issue(position(), deadline);
  if (!token) co_return token;
  if (round_->token.empty()) {
    Outcome<std::string> goal = co_await issuer_.issue(round_->goal, deadline);
    if (!goal) co_return goal;
    round_->token = *std::move(goal);
  }
  // Tokens are this long only while no base can be stored. The next request then begins a round.
  if (token->size() + round_->token.size() > 2 * CursorIssuer::token_size_max) co_return token;
  co_return *token + "." + std::to_string(round_->began) + "." + round_->token;
}

}  // namespace ouro::kv
