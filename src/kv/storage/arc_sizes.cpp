#include "kv/storage/arc_sizes.hpp"

#include "base/feature.hpp"
#include "base/fields.hpp"
#include "cluster/state/state.hpp"
#include "kv/flow/governor.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/inbox.hpp"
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
/// All arcs of a node together.
constexpr std::size_t sample_all = std::size_t{32} << 20;
constexpr std::size_t sample_min = std::size_t{4} << 10;
constexpr std::size_t sample_max = std::size_t{256} << 10;
/// On fewer tokens nothing can be said of the others: many keys may share one on purpose.
constexpr std::size_t tokens_min = 16;
/// The samples of all arcs together have at least this many, however large the values are.
constexpr std::size_t tokens_all = 128;
/// Keeps an extrapolation from adjacent tokens within an integer.
constexpr double arc_size_max = 1e14;
constexpr ring::Arc arcs_at_once = 16;
constexpr std::uint8_t format = 1;
constexpr std::uint8_t report_format = 2;
constexpr std::uint8_t progress_format = 3;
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

void report_fields(auto& io, SizeReport& report, std::uint8_t version) {
  size_fields(io, report.bytes);
  if (version < report_format) return;
  size_fields(io, report.keys);
  io(report.rate.initial, report.rate.limit);
  if (version < progress_format) return;
  io(report.rate.loops, report.measured);
  if (io.decoding) report.progress.emplace();
  progress_fields(io, *report.progress);
}

Message sizes_reply(std::uint8_t version, SizeReport report) {
  std::string body;
  FieldEncoder io(body);
  report_fields(io, report, version);
  Message message = make_message(SizesKind::sizes_reply, encode_fields(format_byte(version)));
  message.attachment.emplace_back(std::move(body));
  return message;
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

/// The sum of the samples of arcs that hold the same families.
struct SamplePool {
  std::map<unsigned, cluster::ReplicaSize> by_family;
  std::size_t tokens = 0;
  double covered = 0;
  std::vector<ArcId> arcs;
};

}  // namespace

Result<ArcSample> sample_arc(engine::Db& db, const cluster::View& view, ring::Arc arc,
                             std::size_t sample) {
  constexpr ring::Token token_max = std::numeric_limits<ring::Token>::max();
  const std::uint32_t arc_count = view.ring().arc_count();
  const ring::Token first = ring::first_token(arc, arc_count), width = token_max / arc_count;
  const auto rows = db.scan(data_table, arc_range({arc, 1, arc_count}));
  ArcSample read;
  std::size_t bytes = 0, token_bytes = 0;
  ring::Token last = first;
  for (rows->seek_to_first(); rows->valid();) {
    const Result<DataKey> key = parse_data_key(rows->key());
    if (!key) return key.error();
    if (read.tokens == 0 || key->token != last) {
      if (bytes >= sample && read.tokens >= tokens_all / arc_count) {
        read.covered = static_cast<double>(last - first + 1) / static_cast<double>(width);
        break;
      }
      ++read.tokens;
      token_bytes = 0;
      last = key->token;
    }
    const std::size_t size = rows->key().size() + rows->value().size();
    const ArcId id{arc, family_of(view, *key), arc_count};
    read.bytes[id] += size;
    ++read.keys[id];
    bytes += size;
    token_bytes += size;
    // Where one token has very many keys it is said how much there is at least.
    if (token_bytes < 16 * sample)
      rows->next();
    else if (last - first < width)
      rows->seek(data_key_prefix(last + 1, "", 0));
    else
      break;
  }
  if (const Status status = rows->status(); !status) return status.error();
  return read;
}

SizeReport extrapolate(const std::vector<ArcSample>& samples) {
  SizeReport report;
  std::map<std::vector<unsigned>, SamplePool> pools;
  for (const ArcSample& sample : samples) {
    report.bytes.insert(sample.bytes.begin(), sample.bytes.end());
    report.keys.insert(sample.keys.begin(), sample.keys.end());
    if (sample.covered >= 1) continue;
    std::vector<unsigned> families;
    for (const auto& [id, bytes] : sample.bytes) families.push_back(id.n);
    SamplePool& pool = pools[families];
    pool.tokens += sample.tokens;
    pool.covered += sample.covered;
    for (const auto& [id, bytes] : sample.bytes) {
      pool.by_family[id.n].bytes += bytes;
      pool.by_family[id.n].keys += sample.keys.at(id);
      pool.arcs.push_back(id);
    }
  }
  for (const auto& [families, pool] : pools) {
    if (pool.tokens < tokens_min) continue;
    const auto raise = [covered = pool.covered](std::uint64_t& size, std::uint64_t sum) {
      const double whole = std::min(static_cast<double>(sum) / covered, arc_size_max);
      size = std::max(size, static_cast<std::uint64_t>(whole));
    };
    for (const ArcId id : pool.arcs) {
      raise(report.bytes[id], pool.by_family.at(id.n).bytes);
      raise(report.keys[id], pool.by_family.at(id.n).keys);
    }
  }
  return report;
}

Message encode_sizes_request() { return make_message(SizesKind::sizes); }

Message encode_report_request(bool fresh, bool with_progress) {
  Message message = encode_sizes_request();
  message.meta = {static_cast<char>(with_progress ? progress_format : report_format),
                  static_cast<char>(fresh)};
  return message;
}

Message encode(const SizeByArc& sizes) { return sizes_reply(format, {sizes, {}, {}}); }

Message encode(const SizeReport& report) {
  return sizes_reply(report.progress ? progress_format : report_format, report);
}

Result<SizeReport> decode_report(const Message& message) {
  const bool is_reply = message.kind == static_cast<std::uint16_t>(SizesKind::sizes_reply) &&
                        message.meta.size() == 1 && message.attachment.size() == 1;
  if (!is_reply) return malformed();
  const auto version = static_cast<std::uint8_t>(message.meta[0]);
  if (version < format || version > progress_format) return malformed();
  FieldDecoder<Syntax::canonical> io(message.attachment.front());
  SizeReport report;
  report_fields(io, report, version);
  if (!io.done()) return malformed();
  return report;
}

ArcSizes::ArcSizes(Parts parts)
    : parts_(parts), nursery_(parts.loop.executor(), parts.loop.clock()) {}

Task<void> ArcSizes::close() { return nursery_.close(); }

Task<Message> ArcSizes::answer(Message request) {
  const bool whole = request.meta.size() >= 2 && request.meta[0] >= report_format;
  const bool fresh = whole && request.meta[1] != 0;
  const bool with_progress = whole && request.meta[0] >= progress_format;
  const SizeReport report = co_await own(fresh, with_progress);
  co_return whole ? encode(report) : encode(report.bytes);
}

Task<SizeReport> ArcSizes::own(bool fresh, bool with_progress) {
  renew_if_older(fresh ? fresh_for : good_for);
  Clock& clock = parts_.loop.clock();
  const Instant deadline =
      clock.now() + (with_progress && !fresh ? progress_timeout : sizes_timeout);
  const LoopSemaphore::Permit renewed = co_await renewing_.acquire(clock, 1, deadline);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  SizeReport report = known_;
  report.measured = view && arc_count_ == view->ring().arc_count();
  if (with_progress) report.progress = meter_.progress();
  co_return report;
}

void ArcSizes::renew_if_older(Duration age) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  if (!view) return;  // it joins, and others know of it first
  if (arc_count_ == view->ring().arc_count() && parts_.loop.clock().now() - measured_ < age) return;
  if (LoopSemaphore::Permit permit = renewing_.try_acquire(1); permit.granted())
    nursery_.spawn(renew(std::move(permit)));
}

Task<void> ArcSizes::renew(LoopSemaphore::Permit permit) {
  using Samples = std::vector<ArcSample>;
  const LoopSemaphore::Permit held = std::move(permit);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const std::uint32_t arc_count = view->ring().arc_count();
  const std::size_t sample =
      std::clamp<std::size_t>(sample_all / arc_count, sample_min, sample_max);
  Samples samples;
  for (ring::Arc from = 0; from < arc_count; from += arcs_at_once) {
    auto work = [&db = parts_.db, view, from, arc_count, sample]() -> Result<Samples> {
      Samples some;
      for (ring::Arc arc = from; arc < std::min(arc_count, from + arcs_at_once); ++arc) {
        Result<ArcSample> read = sample_arc(db, *view, arc, sample);
        if (!read) return read.error();
        some.push_back(std::move(*read));
      }
      return some;
    };
    auto measuring = on_lane<Samples>(parts_.lane, std::move(work));
    const Result<Samples> some = co_await std::move(measuring);
    if (!some) co_return;  // the disk fails, and says so elsewhere
    samples.insert(samples.end(), some->begin(), some->end());
  }
  SizeReport report = extrapolate(samples);
  known_.bytes = std::move(report.bytes);
  known_.keys = std::move(report.keys);
  arc_count_ = arc_count;
  // From the end: a measurement that took too long for one plan serves the next.
  measured_ = parts_.loop.clock().now();
}

std::optional<SizeByArc> ArcSizes::latest() {
  renew_if_older(good_for);
  if (arc_count_ == 0) return std::nullopt;
  return known_.bytes;
}

/// Of a node that does not answer well nothing is known: others have the same arcs.
Task<void> ArcSizes::ask(NodeId node, bool fresh, Instant deadline,
                         std::shared_ptr<Reports> answers) {
  const bool with_progress = parts_.metadata.view()->supports(Feature::range_streams);
  SizeReport report;
  report.measured = false;
  if (node == parts_.self) {
    report = co_await own(fresh, with_progress);
  } else {
    Message request = encode_report_request(fresh, with_progress);
    const auto reply =
        co_await parts_.loop.peers().call(node, PeerLane::control, std::move(request), deadline);
    Result<SizeReport> told = reply ? decode_report(*reply) : Result<SizeReport>(reply.error());
    if (told) report = std::move(*told);
  }
  answers->send({node, std::move(report)});
}

Task<cluster::PlanKnowledge> ArcSizes::of_cluster(Instant deadline, bool fresh) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const std::uint32_t arc_count = view->ring().arc_count();
  cluster::PlanKnowledge all;
  all.key_cost = Governor::streamed_item_cost;
  const auto answers = std::make_shared<Reports>(parts_.loop.clock());
  std::size_t asked = 0;
  for (const cluster::Node& node : view->nodes()) {
    all.unmeasured.insert(node.id);
    if (node.id != parts_.self && !parts_.loop.peers().reachable(node.id)) continue;
    ++asked;
    nursery_.spawn(ask(node.id, fresh, deadline, answers));
  }
  for (; asked > 0; --asked) {
    const auto answer = co_await answers->next(deadline);
    if (!answer) break;
    const SizeReport& report = answer->second;
    keep_largest(all.sizes, report.bytes, arc_count);
    keep_largest(all.keys, report.keys, arc_count);
    if (report.measured) all.unmeasured.erase(answer->first);
    if (report.progress) all.progress[answer->first] = *report.progress;
    if (report.rate.limit != 0) all.rates[answer->first] = report.rate;
  }
  co_return all;
}

}  // namespace ouro::kv
