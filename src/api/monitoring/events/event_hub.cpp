#include "api/monitoring/events/event_hub.hpp"

#include "api/monitoring/events/events_json.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ouro::api {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t facts_kept = 100;
/// An overview that is older is made anew for whoever comes.
constexpr Duration fresh = 2s;
/// Numbers that samples tell too are patched every so many looks.
constexpr std::uint64_t looks_between_numbers = 5;

}  // namespace

EventHub::EventHub(const Instruments& instruments, const NodeDocuments& documents,
                   const Recorder& recorder, Loop& loop, std::string run)
    : instruments_(instruments),
      recorder_(recorder),
      loop_(loop),
      lookout_(instruments, documents, loop),
      log_(std::move(run)) {}

Task<void> EventHub::tick() {
  co_await note_facts();
  forget_gone();
  if (!clients_.empty()) co_await look();
}

Task<void> EventHub::note_facts() {
  const raft::GroupStatus group = co_await instruments_.administration.group();
  ClusterMoment now{instruments_.administration.state(), instruments_.administration.liveness(),
                    group.leader, recorder_.vitals()->hints_dropped, loop_.clock().wall()};
  if (moment_)
    for (const Fact& fact : facts_between(*moment_, now)) {
      facts_.push_back(fact_json(fact));
      if (facts_.size() > facts_kept) facts_.pop_front();
      publish(log_.add(Topic::events, "fact", facts_.back()));
    }
  moment_ = std::move(now);
}

Task<void> EventHub::look() {
  const OverviewParts parts = co_await lookout_.look();
  // From here on nothing is awaited: all clients know one and the same overview.
  std::string now = overview_json(parts);
  const bool with_numbers = ++looks_ % looks_between_numbers == 0;
  const std::string patch =
      overview_.empty() ? std::string() : overview_patch(overview_, now, with_numbers);
  if (!patch.empty()) publish(log_.add(Topic::overview, "patch", patch));
  if (!patch.empty() || overview_.empty()) overview_ = std::move(now);
  publish(log_.add(Topic::metrics, "sample", sample_json(parts.wall, parts.vitals)));
  looked_ = loop_.clock().now();
}

void EventHub::publish(const Event& event) {
  for (const Client& client : clients_) send(client, {event});
}

void EventHub::send(const Client& client, const std::vector<Event>& events) {
  std::shared_ptr<EventQueue> queue = client.queue.lock();
  // A loop that is so far behind is told later that it lost something.
  if (!queue || queue->on_its_way >= EventQueue::count_max) return;
  ++queue->on_its_way;
  post_to(*client.executor, [queue = std::move(queue), events] {
    const std::size_t behind = queue->on_its_way--;
    if (behind >= EventQueue::count_max) queue->lose();
    for (const Event& event : events) queue->push(event);
  });
}

void EventHub::forget_gone() {
  std::erase_if(clients_, [](const Client& client) { return client.queue.expired(); });
}

Task<Status> EventHub::follow(std::shared_ptr<EventQueue> queue, asio::any_io_executor executor,
                              std::string last_id) {
  auto back = std::make_shared<asio::any_io_executor>(std::move(executor));
  return on_executor(loop_.executor(),
                     follow_here(std::move(queue), std::move(back), std::move(last_id)));
}

Task<Status> EventHub::follow_here(std::shared_ptr<EventQueue> queue,
                                   std::shared_ptr<asio::any_io_executor> executor,
                                   std::string last_id) {
  if (overview_.empty() || loop_.clock().now() - looked_ > fresh) co_await look();
  forget_gone();
  if (clients_.size() >= clients_max)
    co_return Error{ErrorCode::busy,
                    "this node has reached its limit of event stream clients: use another node, or "
                    "poll GET /v1/overview"};
  clients_.push_back({queue, std::move(executor)});
  send(clients_.back(), beginning(last_id));
  co_return Status();
}

std::vector<Event> EventHub::beginning(const std::string& last_id) const {
  if (auto missed = log_.since(last_id)) return std::move(*missed);
  const auto event = [](Topic topic, std::string_view name, std::string_view data,
                        std::string_view id) {
    return Event{topic, std::make_shared<const std::string>(event_text(name, data, id))};
  };
  std::vector<Event> events;
  if (!last_id.empty()) events.push_back(event(Topic::overview, "resync", "{}", {}));
  events.push_back(event(Topic::overview, "snapshot", snapshot_json(overview_), log_.last_id()));
  for (const std::string& fact : facts_) events.push_back(event(Topic::events, "fact", fact, {}));
  return events;
}

}  // namespace ouro::api
