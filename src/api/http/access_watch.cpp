#include "api/http/access_watch.hpp"

#include "api/http/access_gate.hpp"
#include "api/http/json_text.hpp"
#include "api/http/route.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::api {
namespace {

class GuardedStream final : public HttpBodySource {
 public:
  GuardedStream(std::shared_ptr<HttpBodySource> inner, const Caller& caller, bool events)
      : inner_(std::move(inner)), events_(events), watch_(caller, [this] { abandon(); }) {}

  Task<Result<SharedBytes>> next() override {
    if (ended_) co_return SharedBytes();
    std::optional<Problem> lost = watch_.problem();
    if (!lost) {
      Result<SharedBytes> piece = co_await inner_->next();
      lost = watch_.problem();
      if (!lost) co_return piece;
    }
    abandon();
    ended_ = true;
    if (!events_) co_return Error{ErrorCode::denied, lost->detail};
    std::string event = "event: end\ndata: {\"code\":\"" + lost->code + "\",\"detail\":";
    put_json_text(event, lost->detail);
    event += "}\n\n";
    co_return SharedBytes(std::move(event));
  }

  void stop(HttpStop reason) override {
    if (reason == HttpStop::client_gone) return abandon();
    if (!abandoned_) inner_->stop(reason);
  }

 private:
  void abandon() {
    if (!std::exchange(abandoned_, true)) inner_->stop(HttpStop::client_gone);
  }

  std::shared_ptr<HttpBodySource> inner_;
  bool events_;
  bool abandoned_ = false;
  bool ended_ = false;
  AccessWatch watch_;
};

}  // namespace

AccessWatch::AccessWatch(Caller caller, std::function<void()> on_loss)
    : caller_(std::move(caller)), on_loss_(std::move(on_loss)) {
  if (caller_.gate() == nullptr) return;
  list_ = caller_.gate()->watches();
  id_ = list_->next++;
  list_->open.emplace(id_, this);
}

AccessWatch::AccessWatch(const Call& call, std::function<void()> on_loss)
    : AccessWatch(call.caller, std::move(on_loss)) {}

AccessWatch::~AccessWatch() {
  if (list_ != nullptr) list_->open.erase(id_);
}

std::optional<Problem> AccessWatch::problem() const {
  if (lost_ || caller_.gate() == nullptr) return lost_;
  lost_ = caller_.gate()->recheck(caller_);
  if (lost_) caller_.gate()->control().counters.interrupted.add();
  return lost_;
}

void AccessWatch::sweep() {
  if (on_loss_ && problem()) std::exchange(on_loss_, nullptr)();
}

void guard_stream(HttpResponse& response, const Caller& caller) {
  const bool events = std::ranges::any_of(response.fields, [](const auto& field) {
    return field.first == "Content-Type" && field.second.starts_with("text/event-stream");
  });
  response.stream = std::make_shared<GuardedStream>(std::move(response.stream), caller, events);
}

}  // namespace ouro::api
