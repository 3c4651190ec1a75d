#include "cli/span_export.hpp"

#include "cli/config.hpp"
#include "cli/otlp_json.hpp"
#include "net/http/http_client.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace ouro::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds gathering = 500ms;  // so that spans leave together
constexpr std::chrono::milliseconds patience = 5s, last_patience = 500ms;
constexpr std::chrono::milliseconds pause_least = 1s, pause_most = 30s;

}  // namespace

Result<Collector> parse_collector(const std::string& text) {
  constexpr std::string_view scheme = "http://";
  const Error wrong{ErrorCode::invalid_argument,
                    "must be http://HOST[:PORT][/PATH], such as http://127.0.0.1:4318 (TLS is not "
                    "supported: let a collector on this machine pass them on)"};
  Collector collector;
  if (text.empty()) return collector;
  if (!text.starts_with(scheme)) return wrong;
  const std::size_t slash = std::min(text.find('/', scheme.size()), text.size());
  std::string place = text.substr(scheme.size(), slash - scheme.size());
  const std::size_t colon = place.rfind(':');
  if (colon == place.npos || place.ends_with(']')) place += ":" + std::to_string(collector.port);
  const Result<PeerPlace> address = parse_peer_place(place);
  if (!address || text.find_first_of(" \t\r\n#") != text.npos) return wrong;
  collector.host = address->host;
  collector.port = address->port;
  if (slash + 1 < text.size()) collector.path = text.substr(slash);
  return collector;
}

SpanExport::SpanExport() : thread_([this] { run(); }) {}

SpanExport::~SpanExport() {
  {
    const std::lock_guard lock(mutex_);
    ending_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

void SpanExport::send_to(Collector collector, std::uint32_t every) {
  const std::lock_guard lock(mutex_);
  one_in = every;
  wanted = !collector.host.empty();
  collector_ = std::move(collector);
  changed_.notify_one();
}

void SpanExport::name_node(std::string name) {
  const std::lock_guard lock(mutex_);
  node_ = std::move(name);
}

void SpanExport::take(Span span) {
  const std::lock_guard lock(mutex_);
  if (waiting_.size() >= waiting_max) return dropped.add();
  waiting_.push_back(std::move(span));
  if (waiting_.size() == 1) changed_.notify_one();
}

void SpanExport::run() {
  std::unique_lock lock(mutex_);
  std::vector<Span> batch;  // tried again until the collector has it
  std::chrono::milliseconds pause = pause_least;
  for (;;) {
    changed_.wait(lock, [&] { return ending_ || !waiting_.empty() || !batch.empty(); });
    if (!ending_) changed_.wait_for(lock, gathering, [this] { return ending_; });
    const std::size_t room = std::min(batch_max - batch.size(), waiting_.size());
    const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(room);
    std::move(waiting_.begin(), end, std::back_inserter(batch));
    waiting_.erase(waiting_.begin(), end);
    const Collector collector = collector_;
    const std::string node = node_;
    const bool last = ending_;
    lock.unlock();
    const bool done = batch.empty() || send(batch, collector, node);
    lock.lock();
    if (done) batch.clear();
    if (last) return dropped.add(batch.size() + waiting_.size());
    if (!done) changed_.wait_for(lock, pause, [this] { return ending_; });
    pause = done ? pause_least : std::min(2 * pause, pause_most);
  }
}

/// False if it is worth another try.
bool SpanExport::send(const std::vector<Span>& batch, const Collector& collector,
                      const std::string& node) {
  if (collector.host.empty()) {
    dropped.add(batch.size());
    return true;
  }
  net::HttpClientRequest request;
  request.method = "POST";
  request.host = collector.host;
  request.port = collector.port;
  request.target = collector.path;
  request.fields = {{"Content-Type", "application/json"}};
  request.body = otlp_json(batch, node);
  {
    const std::lock_guard lock(mutex_);
    request.timeout = ending_ ? last_patience : patience;
  }
  const Result<net::HttpClientResponse> answer = net::fetch(request);
  const unsigned status = answer ? answer->status : 0;
  if (status / 100 == 2) {
    sent.add(batch.size());
    return true;
  }
  spdlog::warn("msg=\"the collector of traces does not take them\" collector={}:{} why=\"{}\"",
               collector.host, collector.port,
               answer ? "status " + std::to_string(status) : answer.error().message);
  // Only these say that the same may be taken later.
  const bool later = !answer || status == 429 || status == 502 || status == 503 || status == 504;
  if (!later) dropped.add(batch.size());
  return !later;
}

}  // namespace ouro::cli
