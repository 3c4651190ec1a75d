#include "kv/storage/arc_sizes.hpp"

#include "base/fields.hpp"
#include "cluster/fan_out.hpp"
#include "cluster/state/state.hpp"
#include "kv/flow/governor.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <limits>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration good_for = 30s;
constexpr Duration fresh_for = 1s;
/// How long a request waits for a measurement before it gets the previous one.
constexpr Duration sizes_timeout = 10s;
constexpr Duration progress_timeout = 200ms;
constexpr std::uint8_t report_format = 3;
/// Fractions are sent in billionths.
constexpr double fraction_scale = 1e9;
constexpr std::uint64_t sizes_max = cluster::StateLimits::digests;

Error malformed() {
  return {ErrorCode::corruption, "cannot decode a peer's arc sizes: it may run another version"};
}

void size_fields(auto& io, SizeByArc& sizes) {
  std::vector<std::pair<ArcId, std::uint64_t>> entries(sizes.begin(), sizes.end());
  io(sequence_of(entries, sizes_max, [&](const auto& entry) {
    std::uint8_t kind = arc_kind(entry.first);
    std::uint32_t number = arc_number(entry.first);
    std::uint64_t size = entry.second;
    io(fixed_width(kind), number, size);
    const std::optional<ArcId> arc = arc_id(kind, number);
    io.require(arc.has_value());
    if (io.decoding && arc) sizes[*arc] = size;
  }));
}

void fraction_fields(auto& io, cluster::ArcFractions& fractions) {
  std::vector<std::pair<ring::Arc, double>> entries(fractions.begin(), fractions.end());
  io(sequence_of(entries, ring::arc_count_max, [&](const auto& entry) {
    ring::Arc arc = entry.first;
    auto parts = static_cast<std::uint32_t>(std::lround(entry.second * fraction_scale));
    io(arc, parts);
    io.require(parts <= fraction_scale);
    if (io.decoding) fractions[arc] = parts / fraction_scale;
  }));
}

void progress_fields(auto& io, cluster::ReceiverProgress& progress) {
  auto window_ms = static_cast<std::uint32_t>(
      std::min<Duration::rep>(progress.window / 1ms, std::numeric_limits<std::uint32_t>::max()));
  io(progress.change, at_most(progress.status, cluster::ReceiverStatus::stalled), window_ms);
  if (io.decoding) progress.window = window_ms * 1ms;
  fraction_fields(io, progress.received);
  fraction_fields(io, progress.gained);
}

void report_fields(auto& io, SizeReport& report) {
  size_fields(io, report.bytes);
  size_fields(io, report.keys);
  io(report.rate.initial, report.rate.limit, report.rate.loops, report.measured);
  progress_fields(io, report.progress);
}

void keep_largest(std::map<unsigned, std::vector<std::uint64_t>>& all, const SizeByArc& sizes,
                  std::uint32_t arc_count) {
  for (const auto& [arc, size] : sizes) {
    if (arc.arc_count() != arc_count) continue;
    std::vector<std::uint64_t>& of_n = all[arc.n];
    of_n.resize(arc_count);
    of_n[arc.arc] = std::max(of_n[arc.arc], size);
  }
}

}  // namespace

Message encode_report_request(bool fresh) {
  return make_message(SizesKind::sizes, {char{report_format}, static_cast<char>(fresh)});
}

Message encode(SizeReport report) {
  std::string body;
  FieldEncoder io(body);
  report_fields(io, report);
  Message message = make_message(SizesKind::sizes_reply, encode_fields(format_byte(report_format)));
  message.attachment.emplace_back(std::move(body));
  return message;
}

Result<SizeReport> decode_report(const Message& message) {
  const bool is_reply = message.kind == static_cast<std::uint16_t>(SizesKind::sizes_reply) &&
                        message.meta.size() == 1 && message.attachment.size() == 1;
  if (!is_reply || message.meta[0] != report_format) return malformed();
  FieldDecoder<Syntax::canonical> io(message.attachment.front());
  SizeReport report;
  report_fields(io, report);
  if (!io.done()) return malformed();
  return report;
}

ArcSizes::ArcSizes(Parts parts)
    : parts_(parts), nursery_(parts.loop.executor(), parts.loop.clock()) {}

Task<void> ArcSizes::close() { return nursery_.close(); }

Task<Message> ArcSizes::answer(Message request) {
  const bool fresh = request.meta.size() >= 2 && request.meta[1] != 0;
  SizeReport report = co_await own(fresh);
  co_return encode(std::move(report));
}

Task<SizeReport> ArcSizes::own(bool fresh) {
  renew_if_older(fresh ? fresh_for : good_for);
  Clock& clock = parts_.loop.clock();
  const Instant deadline = clock.now() + (fresh ? sizes_timeout : progress_timeout);
  const LoopSemaphore::Permit renewed = co_await renewing_.acquire(clock, 1, deadline);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  SizeReport report{known_.bytes, known_.keys, rate_, meter_.progress()};
  report.measured = view && arc_count_ == view->ring().arc_count();
  co_return report;
}

bool ArcSizes::renew_if_older(Duration age) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  if (!view) return false;  // it joins, and others know of it first
  if (arc_count_ == view->ring().arc_count() && parts_.loop.clock().now() - measured_ < age)
    return false;
  if (LoopSemaphore::Permit permit = renewing_.try_acquire(1); permit.granted())
    nursery_.spawn(renew(std::move(permit)));
  return true;
}

Task<void> ArcSizes::renew(LoopSemaphore::Permit permit) {
  const LoopSemaphore::Permit held = std::move(permit);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const std::uint32_t arc_count = view->ring().arc_count();
  auto work = [&db = parts_.db, view, self = parts_.self] { return measure_arcs(db, *view, self); };
  auto measuring = on_lane<ArcMeasurement>(parts_.lane, std::move(work));
  Result<ArcMeasurement> measurement = co_await std::move(measuring);
  if (!measurement) co_return;  // the disk fails, and says so elsewhere
  known_ = std::move(*measurement);
  arc_count_ = arc_count;
  // From the end: a measurement that took too long for one plan serves the next.
  measured_ = parts_.loop.clock().now();
}

ArcSizes::Latest ArcSizes::latest() {
  const bool outdated = renew_if_older(good_for);
  if (arc_count_ == 0) return {std::nullopt, outdated};
  return {known_, outdated};
}

Task<Result<SizeReport>> ArcSizes::ask(NodeId node, bool fresh, Instant deadline) {
  if (node == parts_.self) co_return co_await own(fresh);
  Message request = encode_report_request(fresh);
  const auto reply =
      co_await parts_.loop.peers().call(node, PeerLane::control, std::move(request), deadline);
  if (!reply) co_return reply.error();
  co_return decode_report(*reply);
}

Task<cluster::PlanKnowledge> ArcSizes::of_cluster(Instant deadline, bool fresh) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const std::uint32_t arc_count = view->ring().arc_count();
  cluster::PlanKnowledge all;
  all.key_cost = Governor::streamed_item_cost;
  cluster::FanOut<SizeReport> fan_out(parts_.loop, nursery_, parts_.self, deadline);
  for (const cluster::Node& node : view->nodes()) {
    all.unmeasured.insert(node.id);
    if (node.id == parts_.self || parts_.loop.peers().reachable(node.id))
      fan_out.start(node.id, ask(node.id, fresh, deadline));
  }
  const auto responses = co_await fan_out.collect();
  for (const auto& [node, request, report] : responses) {
    if (!report) continue;  // other nodes have the same arcs
    keep_largest(all.sizes, report->bytes, arc_count);
    keep_largest(all.keys, report->keys, arc_count);
    if (report->measured) all.unmeasured.erase(node);
    all.progress[node] = report->progress;
    if (report->rate.limit != 0) all.rates[node] = report->rate;
  }
  co_return all;
}

}  // namespace ouro::kv
