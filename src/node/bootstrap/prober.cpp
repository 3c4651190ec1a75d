#include "node/bootstrap/prober.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"

#include <algorithm>
#include <chrono>
#include <string_view>
#include <utility>

namespace ouro::node {
namespace {

constexpr std::size_t concurrent_queries_max = 64;
constexpr Duration busy_backoff_max = std::chrono::milliseconds(50);
constexpr Duration resolve_timeout = std::chrono::seconds(2);
constexpr std::size_t named_failures_max = 8;

}  // namespace

void ContactFailures::add(const Seed& address, const Error& error) {
  if (++count_ > named_failures_max) return;
  if (!named_.empty()) named_ += "; ";
  // The transport's own errors begin with the address.
  const std::string name = address_text(address);
  std::string_view cause = error.message;
  if (cause.starts_with(name)) cause.remove_prefix(name.size());
  cause.remove_prefix(std::min(cause.find_first_not_of(": "), cause.size()));
  named_.append(name).append(": ").append(cause);
}

std::string ContactFailures::text() const {
  if (count_ <= named_failures_max) return named_;
  return named_ + "; and " + std::to_string(count_ - named_failures_max) + " more";
}

struct Prober::Batch {
  std::vector<Query> queries;
  std::vector<std::optional<Message>> responses;
  std::vector<Error> errors;  // where there is no response
  std::size_t next = 0;
  Instant deadline;
};

Prober::Prober(Loop& loop, const NodeConfig& config) : loop_(loop), config_(config) {}

// A peer accepts few unidentified connections at a time, and a large cluster probes all at once.
Task<Result<Message>> Prober::send_one(const Query& query, Instant deadline) {
  Clock& clock = loop_.clock();
  Error failure{ErrorCode::timeout, "there was no time left to ask it"};
  while (clock.now() < deadline) {
    Result<Message> response = co_await loop_.peers().introduce(
        query.address.host, query.address.port, query.request, deadline);
    if (response) co_return std::move(*response);
    failure = response.error();
    if (response.error().code == ErrorCode::denied &&
        std::ranges::count(bans_, query.address, &Ban::address) == 0)
      bans_.push_back({query.address, response.error()});
    if (response.error().code != ErrorCode::busy) break;
    const Duration backoff(loop_.random().below(busy_backoff_max.count()));
    co_await sleep_until(clock, clock.now() + backoff);
  }
  co_return failure;
}

Task<void> Prober::work(Batch& batch) {
  while (batch.next < batch.queries.size()) {
    const std::size_t index = batch.next++;
    Result<Message> response = co_await send_one(batch.queries[index], batch.deadline);
    if (response)
      batch.responses[index] = std::move(*response);
    else
      batch.errors[index] = response.error();
  }
}

Task<Prober::Batch> Prober::run(std::vector<Query> queries, Duration timeout) {
  Batch batch;
  batch.errors.resize(queries.size());
  batch.responses.resize(queries.size());
  batch.queries = std::move(queries);
  batch.deadline = loop_.clock().now() + timeout;
  std::vector<Task<void>> workers;
  while (workers.size() < std::min(batch.queries.size(), concurrent_queries_max))
    workers.push_back(work(batch));
  co_await when_all(loop_.clock(), std::move(workers));
  co_return batch;
}

Task<std::vector<std::optional<Message>>> Prober::send(std::vector<Query> queries,
                                                       Duration timeout) {
  Batch batch = co_await run(std::move(queries), timeout);
  co_return std::move(batch.responses);
}

Task<std::vector<PeerReport>> Prober::probe(std::vector<Seed> addresses, NodeDescription sender,
                                            Duration timeout) {
  std::vector<Query> probes;
  probes.reserve(addresses.size());
  for (const Seed& address : addresses) probes.push_back({address, encode_probe(sender)});
  const Batch batch = co_await run(std::move(probes), timeout);
  ContactFailures failures;

  std::vector<PeerReport> reports;
  for (std::size_t i = 0; i < batch.responses.size(); ++i) {
    const std::optional<Message>& response = batch.responses[i];
    if (!response) {
      failures.add(addresses[i], batch.errors[i]);
      continue;
    }
    Result<PeerReport> report = decode_report(*response);
    if (!report) {
      failures.add(addresses[i], report.error());
    } else if (report->peer.registration.run != sender.registration.run) {
      report->place = addresses[i];
      reports.push_back(std::move(*report));
    }
  }
  probe_failures_ = std::move(failures);
  co_return reports;
}

Task<std::vector<Seed>> Prober::resolve_seeds() {
  std::vector<Seed> addresses;
  const Instant deadline = loop_.clock().now() + resolve_timeout;
  for (const Seed& seed : config_.seeds) {
    std::vector<std::string> hosts;
    if (config_.resolve) hosts = co_await config_.resolve(seed.host, deadline);
    if (hosts.size() < 2) hosts.assign(1, seed.host);
    for (const std::string& host : hosts) add_address(addresses, {host, seed.port});
  }
  co_return addresses;
}

}  // namespace ouro::node
