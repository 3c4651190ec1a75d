#include "kv/storage/arc_sizes.hpp"

#include "base/fields.hpp"
#include "cluster/state/state.hpp"
#include "kv/flow/governor.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/inbox.hpp"
#include "runtime/on_lane.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration good_for = 30s;
constexpr Duration fresh_for = 1s;
/// All arcs of a node together.
constexpr std::size_t sample_all = std::size_t{32} << 20;
constexpr std::size_t sample_min = std::size_t{4} << 10;
constexpr std::size_t sample_max = std::size_t{256} << 10;
/// On fewer tokens nothing can be said of the others: many keys may share one on purpose.
constexpr std::size_t tokens_min = 16;
constexpr ring::Arc arcs_at_once = 16;
constexpr std::uint8_t format = 1;
constexpr std::uint8_t report_format = 2;
constexpr std::uint64_t sizes_max = cluster::StateLimits::digests;

/// `bytes` lie on the first `covered` tokens of `width`.
std::uint64_t scaled(std::uint64_t bytes, std::uint64_t covered, std::uint64_t width) {
  __extension__ using Wide = unsigned __int128;
  return static_cast<std::uint64_t>(Wide{bytes} * width / std::max<std::uint64_t>(covered, 1));
}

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

void report_fields(auto& io, SizeReport& report, std::uint8_t version) {
  size_fields(io, report.bytes);
  if (version != report_format) return;
  size_fields(io, report.keys);
  io(report.rate.initial, report.rate.limit);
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
                  std::uint32_t arc_count, std::uint64_t factor) {
  for (const auto& [arc, size] : sizes) {
    if (arc.arc_count() != arc_count) continue;
    std::vector<std::uint64_t>& of_n = all[arc.n];
    of_n.resize(arc_count);
    of_n[arc.arc] = std::max(of_n[arc.arc], size * factor);
  }
}

}  // namespace

Status add_size(SizeByArc& sizes, engine::Db& db, const cluster::View& view, ring::Arc arc,
                std::size_t sample, SizeByArc* keys) {
  const std::uint32_t arc_count = view.ring().arc_count();
  const ring::Token first = ring::first_token(arc, arc_count);
  const auto rows = db.scan(data_table, arc_range({arc, 1, arc_count}));
  SizeByArc read, counted;
  std::size_t bytes = 0, tokens = 0;
  ring::Token last = first;
  bool cut = false;
  for (rows->seek_to_first(); rows->valid(); rows->next()) {
    const Result<DataKey> key = parse_data_key(rows->key());
    if (!key) return key.error();
    const bool next = tokens == 0 || key->token != last;
    cut = next && bytes >= sample;
    // Where one token has very many keys it is said how much there is at least.
    if (cut || bytes >= 16 * sample) break;
    tokens += next;
    last = key->token;
    const std::size_t size = rows->key().size() + rows->value().size();
    const ArcId id{arc, family_of(view, *key), arc_count};
    read[id] += size;
    ++counted[id];
    bytes += size;
  }
  if (const Status status = rows->status(); !status) return status;
  const ring::Token width = std::numeric_limits<ring::Token>::max() / arc_count;
  const auto whole = [&](std::uint64_t part) {
    return cut && tokens >= tokens_min ? scaled(part, last - first, width) : part;
  };
  for (const auto& [id, size] : read) sizes[id] += whole(size);
  if (keys != nullptr)
    for (const auto& [id, count] : counted) (*keys)[id] += whole(count);
  return {};
}

Message encode_sizes_request() { return make_message(SizesKind::sizes); }

Message encode_report_request(bool fresh) {
  Message message = encode_sizes_request();
  message.meta = {static_cast<char>(report_format), static_cast<char>(fresh)};
  return message;
}

Message encode(const SizeByArc& sizes) { return sizes_reply(format, {sizes, {}, {}}); }

Message encode(const SizeReport& report) { return sizes_reply(report_format, report); }

Result<SizeReport> decode_report(const Message& message) {
  const bool is_reply = message.kind == static_cast<std::uint16_t>(SizesKind::sizes_reply) &&
                        message.meta.size() == 1 && message.attachment.size() == 1;
  if (!is_reply) return malformed();
  const auto version = static_cast<std::uint8_t>(message.meta[0]);
  if (version != format && version != report_format) return malformed();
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
  const bool whole = request.meta.size() >= 2 && request.meta[0] == report_format;
  const bool fresh = whole && request.meta[1] != 0;
  const SizeReport report = co_await own(fresh);
  co_return whole ? encode(report) : encode(report.bytes);
}

Task<SizeReport> ArcSizes::own(bool fresh) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  if (!view) co_return known_;  // it joins, and others know of it first
  const std::uint32_t arc_count = view->ring().arc_count();
  const Instant now = parts_.loop.clock().now();
  if (arc_count_ == arc_count && now - measured_ < (fresh ? fresh_for : good_for)) co_return known_;
  const std::size_t sample =
      std::clamp<std::size_t>(sample_all / arc_count, sample_min, sample_max);
  SizeReport report;
  report.rate = known_.rate;
  for (ring::Arc from = 0; from < arc_count; from += arcs_at_once) {
    auto work = [&db = parts_.db, view, from, arc_count, sample]() -> Result<SizeReport> {
      SizeReport some;
      for (ring::Arc arc = from; arc < std::min(arc_count, from + arcs_at_once); ++arc)
        if (const Status added = add_size(some.bytes, db, *view, arc, sample, &some.keys); !added)
          return added.error();
      return some;
    };
    auto measuring = on_lane<SizeReport>(parts_.lane, std::move(work));
    Result<SizeReport> some = co_await std::move(measuring);
    if (!some) co_return report;  // the disk fails, and says so elsewhere
    report.bytes.merge(some->bytes);
    report.keys.merge(some->keys);
  }
  known_.bytes = std::move(report.bytes);
  known_.keys = std::move(report.keys);
  arc_count_ = arc_count;
  // From the end: a measurement that took too long for one plan serves the next.
  measured_ = parts_.loop.clock().now();
  co_return known_;
}

Task<void> ArcSizes::renew() {
  static_cast<void>(co_await own(false));
  renewing_ = false;
}

std::optional<SizeByArc> ArcSizes::latest() {
  const bool old = arc_count_ == 0 || parts_.loop.clock().now() - measured_ >= good_for;
  if (old && !renewing_) {
    renewing_ = true;
    nursery_.spawn(renew());
  }
  if (arc_count_ == 0) return std::nullopt;
  return known_.bytes;
}

/// Of a node that does not answer well nothing is known: others have the same arcs.
Task<void> ArcSizes::ask(NodeId node, bool fresh, Instant deadline,
                         std::shared_ptr<Reports> answers) {
  SizeReport report;
  if (node == parts_.self) {
    report = co_await own(fresh);
  } else {
    Message request = encode_report_request(fresh);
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
  const auto answers = std::make_shared<Reports>(parts_.loop.clock());
  std::size_t asked = 0;
  for (const cluster::Node& node : view->nodes()) {
    if (node.id != parts_.self && !parts_.loop.peers().reachable(node.id)) continue;
    ++asked;
    nursery_.spawn(ask(node.id, fresh, deadline, answers));
  }
  for (; asked > 0; --asked) {
    const auto answer = co_await answers->next(deadline);
    if (!answer) break;
    const SizeReport& report = answer->second;
    keep_largest(all.sizes, report.bytes, arc_count, 1);
    keep_largest(all.overheads, report.keys, arc_count, Governor::item_cost);
    if (report.rate.limit != 0) all.rates[answer->first] = report.rate;
  }
  co_return all;
}

}  // namespace ouro::kv
