#include "api/monitoring/vitals/history_copies.hpp"

#include "api/monitoring/documents/documents_wire.hpp"
#include "api/monitoring/vitals/vitals_json.hpp"
#include "runtime/bulk_call.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

/// A fetch has no deadline. After a timeout the next response would be larger, up to some 300 KB,
/// so on a slow link it would time out again, forever.
constexpr Duration history_idle_timeout = std::chrono::seconds(10);

/// The members next to `self` in the cyclic order of ids, after it or before it.
std::vector<cluster::Node> history_neighbors(const cluster::View& view, NodeId self, bool after) {
  std::vector<cluster::Node> nodes(view.nodes().begin(), view.nodes().end());
  const auto own = std::ranges::find(nodes, self, &cluster::Node::id);
  if (own == nodes.end()) return {};
  std::ranges::rotate(nodes, own);
  nodes.erase(nodes.begin());
  if (!after) std::ranges::reverse(nodes);
  nodes.resize(std::min(nodes.size(), HistoryCopies::holders));
  return nodes;
}

}  // namespace

HistoryCopies::HistoryCopies(Parts parts) : parts_(parts) {
  parts.documents.provide(
      "history", [this](DocumentRequest request) { return history_document(std::move(request)); });
  parts.documents.provide("history-copy", [this](DocumentRequest request) {
    return copy_document(std::move(request));
  });
}

Task<void> HistoryCopies::refresh() {
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const cluster::Node* const self = view->node(parts_.self);
  if (refreshing_ || self == nullptr) co_return;
  refreshing_ = true;
  const std::vector<cluster::Node> before = history_neighbors(*view, parts_.self, false);
  for (const cluster::Node& holder : before) {
    if (restored_from_.contains(holder.id)) continue;
    const std::optional<HistoryRows> rows = co_await fetch(holder.id, self->name, 0);
    if (!rows) continue;
    parts_.own.prepend(*rows);
    restored_from_.insert(holder.id);
  }
  const std::vector<cluster::Node> after = history_neighbors(*view, parts_.self, true);
  // A running member that no longer follows this node has other holders.
  std::erase_if(copies_, [&](const auto& entry) {
    const cluster::Node* const node = view->node_named(entry.first);
    return node != nullptr && parts_.loop.peers().reachable(node->id) &&
           std::ranges::count(after, node->id, &cluster::Node::id) == 0;
  });
  for (const cluster::Node& node : after) co_await update_copy(node);
  drop_excess_copies();
  refreshing_ = false;
}

Task<void> HistoryCopies::update_copy(const cluster::Node& node) {
  const std::uint64_t since = copies_[node.name].history.last_second();
  const std::optional<HistoryRows> rows = co_await fetch(node.id, node.name, since);
  Copy& copy = copies_[node.name];
  copy.current = rows.has_value();
  if (!rows) co_return;
  for (const History::Entry& entry : rows->fine) copy.history.add(entry.second, entry.row);
  copy.history.prepend(*rows);
}

void HistoryCopies::drop_excess_copies() {
  const auto end_of = [](const auto& entry) { return entry.second.history.last_second(); };
  while (copies_.size() > copies_max) copies_.erase(std::ranges::min_element(copies_, {}, end_of));
}

Task<std::optional<HistoryRows>> HistoryCopies::fetch(NodeId holder, std::string subject,
                                                      std::uint64_t since) const {
  Peers& peers = parts_.loop.peers();
  const auto cancelled = [&] { return parts_.worker.closing() || !peers.reachable(holder); };
  if (cancelled()) co_return std::nullopt;
  const DocumentRequest request{"history-copy",
                                {{"of", subject}, {"since", std::to_string(since)}}};
  auto call = call_bulk(peers, parts_.loop.clock(),
                        {holder, PeerLane::foreground, history_idle_timeout, cancelled},
                        encode_document_request(request));
  const Result<Message> response = co_await std::move(call);
  if (!response) co_return std::nullopt;
  const NodeDocument document = decode_document({}, *response);
  if (!document.error.empty()) co_return std::nullopt;
  co_return parse_history_rows(document.text);
}

Task<std::string> HistoryCopies::history_document(DocumentRequest request) const {
  const std::uint64_t step = request.parameter("step") == "10" ? History::coarse_step : 1;
  std::vector<NamedHistory> silent;
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  for (const auto& [name, copy] : copies_) {
    const cluster::Node* const node = view->node_named(name);
    const bool responds =
        copy.current && node != nullptr && parts_.loop.peers().reachable(node->id);
    if (!responds && !copy.history.fine().empty()) silent.push_back({name, &copy.history});
  }
  co_return history_json(parts_.own, step, request.parameter("series"), silent);
}

Task<std::string> HistoryCopies::copy_document(DocumentRequest request) const {
  const std::string subject = request.parameter("of"), text = request.parameter("since");
  std::uint64_t since = 0;  // also if it is malformed
  std::from_chars(text.data(), text.data() + text.size(), since);
  const std::shared_ptr<const cluster::View> view = parts_.metadata.view();
  const cluster::Node* const self = view->node(parts_.self);
  HistoryRows rows;
  if (self != nullptr && self->name == subject)
    rows = parts_.own.rows_after(since);
  else if (const auto copy = copies_.find(subject); copy != copies_.end())
    rows = copy->second.history.rows_after(since);
  co_return history_rows_json(rows);
}

}  // namespace ouro::api
