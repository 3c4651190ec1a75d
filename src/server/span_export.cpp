#include "server/span_export.hpp"

#include "net/http/http_client.hpp"
#include "runtime/time_text.hpp"
#include "server/config.hpp"
#include "server/otlp_json.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace ouro::server {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::milliseconds gathering = 500ms;  // so that spans leave together
constexpr std::chrono::milliseconds patience = 5s, last_patience = 500ms;
constexpr std::chrono::milliseconds pause_least = 1s, pause_most = 30s;

}  // namespace

Result<Collector> parse_collector(const std::string& text) {
  const bool tls = text.starts_with("https://");
  const std::string_view scheme = tls ? "https://" : "http://";
  const Error wrong{ErrorCode::invalid_argument,
                    "must be http://HOST[:PORT][/PATH] or the same with https, such as "
                    "http://127.0.0.1:4318"};
  Collector collector;
  if (text.empty()) return collector;
  if (!text.starts_with(scheme)) return wrong;
  const std::size_t slash = std::min(text.find('/', scheme.size()), text.size());
  std::string place = text.substr(scheme.size(), slash - scheme.size());
  const std::size_t colon = place.rfind(':');
  if (colon == place.npos || place.ends_with(']')) place += ":" + std::to_string(collector.port);
  const Result<PeerPlace> address = parse_peer_place(place);
  if (!address || text.find_first_of(" \t\r\n#") != text.npos) return wrong;
  collector.tls = tls;
  collector.host = address->host;
  collector.port = address->port;
  if (slash + 1 < text.size()) collector.path = text.substr(slash);
  return collector;
}

std::chrono::seconds parse_retry_after(std::string_view field, WallTime now) {
  constexpr std::uint64_t seconds_max = 600, second = 1'000'000;
  std::uint64_t seconds = 0;
  const char* const end = field.data() + field.size();
  if (std::from_chars(field.data(), end, seconds).ptr != end) {
    const WallTime date = parse_http_date(field).value_or(0);
    seconds = date > now ? (date - now + second - 1) / second : 0;
  }
  return std::chrono::seconds(std::min(seconds, seconds_max));
}

SpanExport::SpanExport() : SpanExport(gathering) {}

SpanExport::SpanExport(std::chrono::milliseconds interval)
    : interval_(interval), thread_([this] { run(); }) {}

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
  if (collector != collector_) failures_.clear();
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
  if (waiting_.size() == 1 || waiting_.size() == batch_max) changed_.notify_one();
}

void SpanExport::fill(std::vector<Span>& batch) {
  for (; batch.size() < batch_max && !waiting_.empty(); waiting_.pop_front())
    batch.push_back(std::move(waiting_.front()));
}

void SpanExport::run() {
  std::unique_lock lock(mutex_);
  std::vector<Span> batch;  // tried again until the collector has it
  std::chrono::milliseconds pause = pause_least;
  auto give_up = std::chrono::steady_clock::time_point::max();
  while (std::chrono::steady_clock::now() < give_up) {
    if (batch.empty()) {
      changed_.wait(lock, [this] { return ending_ || !waiting_.empty(); });
      changed_.wait_for(lock, interval_,
                        [this] { return ending_ || waiting_.size() >= batch_max; });
    }
    fill(batch);
    if (batch.empty()) break;
    const Collector collector = collector_;
    const std::string node = node_;
    const bool last = ending_;
    if (last) give_up = std::min(give_up, std::chrono::steady_clock::now() + last_patience);
    lock.unlock();
    const std::optional<std::chrono::seconds> retry_after = send(batch, collector, node);
    if (!retry_after) batch.clear();
    lock.lock();
    if (retry_after)
      changed_.wait_for(lock, std::max<std::chrono::milliseconds>(pause, *retry_after),
                        [&] { return ending_ || collector_ != collector; });
    // A collector that asked for a pause gets no last attempt.
    if (retry_after && ending_ && (last || *retry_after > 0s)) break;
    pause = retry_after ? std::min(2 * pause, pause_most) : pause_least;
  }
  dropped.add(batch.size() + waiting_.size());
}

/// Returns the collector's Retry-After (zero if it sent none) if the batch is to be sent again.
std::optional<std::chrono::seconds> SpanExport::send(const std::vector<Span>& batch,
                                                     const Collector& collector,
                                                     const std::string& node) {
  if (collector.host.empty()) {
    dropped.add(batch.size());
    return std::nullopt;
  }
  net::HttpClientRequest request;
  request.method = "POST";
  request.host = collector.host;
  request.port = collector.port;
  request.target = collector.path;
  if (collector.tls) request.tls = net::HttpClientTls{collector.ca_file};
  request.fields = {{"Content-Type", "application/json"}};
  request.body = otlp_json(batch, node);
  {
    const std::lock_guard lock(mutex_);
    request.timeout = ending_ ? last_patience : patience;
  }
  const Result<net::HttpClientResponse> answer = client_.send(request);
  const unsigned status = answer ? answer->status : 0;
  if (status / 100 == 2) {
    const PartialSuccess partial = parse_partial_success(answer->body);
    const std::uint64_t rejected = std::min<std::uint64_t>(partial.rejected, batch.size());
    if (rejected > 0 || !partial.message.empty())
      spdlog::warn(R"(msg="the trace collector reports a partial success" rejected={} why={:?})",
                   rejected, partial.message);
    if (rejected > 0)
      failures_.note("the collector rejects spans", std::chrono::steady_clock::now());
    else
      failures_.clear();
    dropped.add(rejected);
    sent.add(batch.size() - rejected);
    return std::nullopt;
  }
  const std::string why = answer ? "status " + std::to_string(status) : answer.error().message;
  failures_.note(why, std::chrono::steady_clock::now());
  spdlog::warn("msg=\"cannot export traces to the collector\" collector={}:{} why={:?}",
               collector.host, collector.port, why);
  // Only these say that the same may be taken later.
  const bool later = !answer || status == 429 || status == 502 || status == 503 || status == 504;
  if (!later) {
    dropped.add(batch.size());
    return std::nullopt;
  }
  if (!answer) return 0s;
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return parse_retry_after(answer->field("Retry-After"), static_cast<WallTime>(now / 1us));
}

}  // namespace ouro::server
