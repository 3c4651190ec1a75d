#include "kv/storage/arc_sizes.hpp"

#include "base/coding.hpp"
#include "cluster/state/state.hpp"
#include "kv/flow/on_lane.hpp"
#include "kv/model/strict_reader.hpp"
#include "kv/storage/tables.hpp"
#include "kv/storage/transfer_scan.hpp"
#include "runtime/inbox.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <memory>
#include <utility>

namespace ouro::kv {
namespace {

using namespace std::chrono_literals;

constexpr Duration good_for = 30s;
/// All arcs of a node together.
constexpr std::size_t sample_all = std::size_t{32} << 20;
constexpr std::size_t sample_min = std::size_t{4} << 10;
constexpr std::size_t sample_max = std::size_t{256} << 10;
/// On fewer tokens nothing can be said of the others: many keys may share one on purpose.
constexpr std::size_t tokens_min = 16;
constexpr ring::Arc arcs_at_once = 16;
constexpr std::uint8_t format = 1;
constexpr std::uint64_t sizes_max = cluster::StateLimits::digests;
constexpr std::uint64_t number_max = std::numeric_limits<std::uint32_t>::max();

/// `bytes` lie on the first `covered` tokens of `width`.
std::uint64_t scaled(std::uint64_t bytes, std::uint64_t covered, std::uint64_t width) {
  __extension__ using Wide = unsigned __int128;
  return static_cast<std::uint64_t>(Wide{bytes} * width / std::max<std::uint64_t>(covered, 1));
}

Error malformed() {
  return {ErrorCode::corruption, "a peer's sizes of arcs do not decode: is it of another version?"};
}

}  // namespace

Status add_size(SizeByArc& sizes, engine::Db& db, const cluster::View& view, ring::Arc arc,
                std::size_t sample) {
  const std::uint32_t arc_count = view.ring().arc_count();
  const ring::Token first = ring::first_token(arc, arc_count);
  const auto rows = db.scan(data_table, arc_range({arc, 1, arc_count}));
  SizeByArc read;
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
    read[{arc, family_of(view, *key), arc_count}] += size;
    bytes += size;
  }
  if (const Status status = rows->status(); !status) return status;
  const ring::Token width = std::numeric_limits<ring::Token>::max() / arc_count;
  for (const auto& [id, size] : read)
    sizes[id] += cut && tokens >= tokens_min ? scaled(size, last - first, width) : size;
  return {};
}

Message encode_sizes_request() {
  Message message;
  message.kind = static_cast<std::uint16_t>(SizesKind::sizes);
  return message;
}

Message encode(const SizeByArc& sizes) {
  Message message;
  message.kind = static_cast<std::uint16_t>(SizesKind::sizes_reply);
  message.meta.push_back(static_cast<char>(format));
  std::string body;
  put_varint(body, sizes.size());
  for (const auto& [arc, bytes] : sizes) {
    body.push_back(static_cast<char>(arc_kind(arc)));
    put_varint(body, arc_number(arc));
    put_varint(body, bytes);
  }
  message.attachment.emplace_back(std::move(body));
  return message;
}

Result<SizeByArc> decode_sizes(const Message& message) {
  const bool is_reply = message.kind == static_cast<std::uint16_t>(SizesKind::sizes_reply) &&
                        message.meta == std::string(1, static_cast<char>(format)) &&
                        message.attachment.size() == 1;
  if (!is_reply) return malformed();
  const std::string_view bytes = message.attachment.front();
  Reader reader(bytes);
  StrictReader strict(reader);
  SizeByArc sizes;
  const std::uint64_t count = strict.number(sizes_max);
  for (std::uint64_t i = 0; i < count && strict.ok(); ++i) {
    const auto kind = reader.fixed<std::uint8_t>();
    const auto arc = arc_id(kind, static_cast<std::uint32_t>(strict.number(number_max)));
    const std::uint64_t size = strict.number(std::numeric_limits<std::uint64_t>::max());
    if (!arc) return malformed();
    sizes[*arc] = size;
  }
  if (!strict.ok() || !reader.finished()) return malformed();
  return sizes;
}

ArcSizes::ArcSizes(Parts parts)
    : parts_(parts), nursery_(parts.loop.executor(), parts.loop.clock()) {}

Task<void> ArcSizes::close() { return nursery_.close(); }

Task<Message> ArcSizes::answer() {
  const SizeByArc sizes = co_await own();
  co_return encode(sizes);
}

Task<SizeByArc> ArcSizes::own() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  if (!view) co_return SizeByArc();  // it joins, and others know of it first
  const std::uint32_t arc_count = view->ring().arc_count();
  const Instant now = parts_.loop.clock().now();
  if (arc_count_ == arc_count && now - measured_ < good_for) co_return known_;
  const std::size_t sample =
      std::clamp<std::size_t>(sample_all / arc_count, sample_min, sample_max);
  SizeByArc sizes;
  for (ring::Arc from = 0; from < arc_count; from += arcs_at_once) {
    auto work = [&db = parts_.db, view, from, arc_count, sample]() -> Result<SizeByArc> {
      SizeByArc some;
      for (ring::Arc arc = from; arc < std::min(arc_count, from + arcs_at_once); ++arc)
        if (const Status added = add_size(some, db, *view, arc, sample); !added)
          return added.error();
      return some;
    };
    auto measuring = on_lane<SizeByArc>(parts_.lane, std::move(work));
    Result<SizeByArc> some = co_await std::move(measuring);
    if (!some) co_return sizes;  // the disk fails, and says so elsewhere
    sizes.merge(*some);
  }
  known_ = sizes;
  arc_count_ = arc_count;
  measured_ = now;
  co_return sizes;
}

Task<void> ArcSizes::renew() {
  static_cast<void>(co_await own());
  renewing_ = false;
}

std::optional<SizeByArc> ArcSizes::latest() {
  const bool old = arc_count_ == 0 || parts_.loop.clock().now() - measured_ >= good_for;
  if (old && !renewing_) {
    renewing_ = true;
    nursery_.spawn(renew());
  }
  if (arc_count_ == 0) return std::nullopt;
  return known_;
}

/// Of a node that does not answer well nothing is known: others have the same arcs.
Task<void> ArcSizes::ask(NodeId node, Instant deadline, std::shared_ptr<Inbox<SizeByArc>> answers) {
  SizeByArc sizes;
  if (node == parts_.self) {
    sizes = co_await own();
  } else {
    Message request = encode_sizes_request();
    const auto reply =
        co_await parts_.loop.peers().call(node, PeerLane::control, std::move(request), deadline);
    Result<SizeByArc> told = reply ? decode_sizes(*reply) : Result<SizeByArc>(reply.error());
    if (told) sizes = std::move(*told);
  }
  answers->send(std::move(sizes));
}

Task<std::map<unsigned, std::vector<std::uint64_t>>> ArcSizes::of_cluster(Instant deadline) {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const std::uint32_t arc_count = view->ring().arc_count();
  std::map<unsigned, std::vector<std::uint64_t>> all;
  const auto answers = std::make_shared<Inbox<SizeByArc>>(parts_.loop.clock());
  std::size_t asked = 0;
  for (const cluster::Node& node : view->nodes()) {
    if (node.id != parts_.self && !parts_.loop.peers().reachable(node.id)) continue;
    ++asked;
    nursery_.spawn(ask(node.id, deadline, answers));
  }
  for (; asked > 0; --asked) {
    const std::optional<SizeByArc> sizes = co_await answers->next(deadline);
    if (!sizes) break;
    for (const auto& [arc, bytes] : *sizes) {
      if (arc.arc_count() != arc_count) continue;
      std::vector<std::uint64_t>& of_n = all[arc.n];
      of_n.resize(arc_count);
      of_n[arc.arc] = std::max(of_n[arc.arc], bytes);
    }
  }
  co_return all;
}

}  // namespace ouro::kv
