#include "api/monitoring/vitals/observatory.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr Duration interval = 1s;

}  // namespace

Observatory::Observatory(Instruments instruments, Traffic traffic, Loop& loop,
                         NodeDocuments& documents, std::string run)
    : Worker("metrics_recorder", loop),
      instruments_(std::move(instruments)),
      loop_(loop),
      recorder_(instruments_, loop, documents),
      copies_(
          {documents, instruments_.metadata, loop, *this, instruments_.self, recorder_.history()}),
      metrics_(instruments_, recorder_, std::move(traffic)),
      hub_(instruments_, documents, recorder_, loop, std::move(run)) {}

void Observatory::start() {
  due_ = copies_due_ = loop_.clock().now();
  Worker::start();
}

Task<WorkerStep> Observatory::step() {
  co_await recorder_.tick();
  if (due_ >= copies_due_) {
    copies_due_ = due_ + HistoryCopies::interval;
    spawn(copies_.refresh());
  }
  co_await hub_.tick();
  const Instant now = loop_.clock().now();
  due_ = std::max(due_ + interval, now);
  co_return WorkerStep::idle(due_ - now);
}

HealthSigns Observatory::signs(Instant now) const {
  HealthSigns signs;
  for (const std::atomic<Instant>* pulse : instruments_.pulses)
    signs.silent_loops.push_back(std::chrono::duration<double>(now - pulse->load()).count());
  signs.knows_cluster = instruments_.metadata.view() != nullptr;
  const std::shared_ptr<const Vitals> vitals = recorder_.vitals();
  const auto with_remedy = [](const std::string& text, const std::string& remedy) {
    return remedy.empty() ? text : text + "; " + remedy;
  };
  const StorageReport& storage = vitals->storage;
  signs.storage_problem = with_remedy(vitals->storage_problem, storage.writes.remedy);
  signs.storage_warning = with_remedy(storage.corruption.text, storage.corruption.remedy);
  return signs;
}

}  // namespace ouro::api
