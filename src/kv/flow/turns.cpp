#include "kv/flow/turns.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <optional>

namespace ouro::kv {

Task<bool> Turns::Turn::comes(Instant deadline) {
  Turns& turns = turns_;
  if (turns.line_.empty() && turns.fits(size_)) {
    turns.used_ += size_;
    here_ = true;
    co_return true;
  }
  if (turns.line_.size() >= turns.waiting_max_) co_return false;
  const auto called = std::make_shared<Inbox<bool>>(turns.clock_);
  turns.line_.push_back({size_, called});
  const std::optional<bool> mine = co_await called->next(deadline);
  here_ = mine.has_value();
  if (here_) co_return true;  // whoever called has counted it
  std::erase_if(turns.line_, [&](const Waiting& waiting) { return waiting.called == called; });
  turns.call_next();  // it may have stood before smaller ones
  co_return false;
}

Turns::Turn::~Turn() {
  if (!here_) return;
  turns_.used_ -= size_;
  turns_.call_next();
}

void Turns::call_next() {
  while (!line_.empty() && fits(line_.front().size)) {
    used_ += line_.front().size;
    line_.front().called->send(true);
    line_.pop_front();
  }
}

}  // namespace ouro::kv
