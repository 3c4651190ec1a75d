#include "api/http/metered_stream.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace ouro::api {
namespace {

class MeteredStream final : public HttpBodySource {
 public:
  MeteredStream(std::shared_ptr<HttpBodySource> source, RequestAccounts accounts, Clock& clock)
      : source_(std::move(source)), accounts_(std::move(accounts)), clock_(clock) {}

  Task<Result<SharedBytes>> next() override {
    if (unsent_.empty()) {
      if (accounts_.tenant) current_work_class = accounts_.tenant->work_class;
      if (client_gone_) co_return SharedBytes();
      Result<SharedBytes> piece = co_await source_->next();
      if (!piece || piece->empty()) co_return piece;
      unsent_ = *std::move(piece);
    }
    // A page can take minutes at the user's rate, and clients give up on a silent stream.
    const bool limited = accounts_.user && accounts_.byte_limiter && !stopped_;
    std::size_t size = unsent_.size();
    if (limited) size = std::min<std::uint64_t>(size, accounts_.byte_limiter->per_second() / 4 + 1);
    accounts_.charge_bytes(0, size, clock_);
    if (limited) co_await wait_until(clock_.now() + accounts_.byte_limiter->debt(clock_.now()));
    SharedBytes part = unsent_.part(0, size);
    unsent_ = size == unsent_.size() ? SharedBytes() : unsent_.part(size, unsent_.size() - size);
    co_return part;
  }

  void stop(HttpStop reason) override {
    stopped_ = true;
    client_gone_ = client_gone_ || reason == HttpStop::client_gone;
    if (timer_) timer_->wake();
    source_->stop(reason);
  }

 private:
  Task<void> wait_until(Instant due) {
    if (stopped_ || due <= clock_.now()) co_return;
    if (!timer_) timer_ = clock_.make_timer();
    co_await timer_->wait_until(due);
  }

  std::shared_ptr<HttpBodySource> source_;
  RequestAccounts accounts_;
  Clock& clock_;
  std::unique_ptr<Timer> timer_;
  SharedBytes unsent_;  // the rest of the source's last piece
  bool stopped_ = false;
  bool client_gone_ = false;
};

}  // namespace

Continuation meter_stream(Continuation rest, HttpResponse& response, RequestAccounts accounts,
                          Clock& clock) {
  if (rest.valid()) co_await std::move(rest);
  if (response.stream)
    response.stream =
        std::make_shared<MeteredStream>(std::move(response.stream), std::move(accounts), clock);
}

}  // namespace ouro::api
