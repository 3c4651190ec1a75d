#include "api/http/unsent.hpp"

#include "runtime/semaphore.hpp"

#include <map>
#include <utility>

namespace ouro::api {
namespace {

using Place = std::pair<const char*, std::size_t>;

Place place_of(std::string_view body) { return {body.data(), body.size()}; }

}  // namespace

struct Unsent::All {
  LoopSemaphore budget;
  std::map<Place, std::weak_ptr<const Counted>> bodies;
};

struct Unsent::Counted {
  Counted(std::shared_ptr<All> of, SharedBytes bytes)
      : all(std::move(of)), body(std::move(bytes)), permit(all->budget.consume(body.size())) {}
  ~Counted() { all->bodies.erase(place_of(body)); }
  Counted(const Counted&) = delete;
  Counted& operator=(const Counted&) = delete;

  std::shared_ptr<All> all;
  SharedBytes body;
  LoopSemaphore::Permit permit;
};

Unsent::Unsent(std::size_t max) : all_(std::make_shared<All>(All{LoopSemaphore(max), {}})) {}

bool Unsent::full() const { return all_->budget.used() >= all_->budget.capacity(); }

std::size_t Unsent::size() const { return all_->budget.used(); }

bool Unsent::refuses(std::string_view body) const {
  return body.size() > small && full() && !all_->bodies.contains(place_of(body));
}

SharedBytes Unsent::count(SharedBytes body) const {
  if (body.size() <= small) return body;
  std::weak_ptr<const Counted>& known = all_->bodies[place_of(body)];
  std::shared_ptr<const Counted> counted = known.lock();
  if (!counted) known = counted = std::make_shared<const Counted>(all_, std::move(body));
  return SharedBytes(counted, counted->body.view());
}

void Unsent::count(HttpResponse& response, const Asked& asked) const {
  if (refuses(response.body))
    response = problem_response(problem_of(too_much_unsent()), asked);
  else
    response.body = count(std::move(response.body));
}

kv::Failure too_much_unsent() {
  kv::Failure failure;
  failure.code = kv::FailureCode::overloaded;
  failure.detail =
      "the memory limit for responses that are being built or that clients have not read yet is "
      "reached: retry shortly, or use another node";
  failure.retryable = true;
  return failure;
}

}  // namespace ouro::api
