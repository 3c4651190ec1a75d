#include "strong/leader/inventory_server.hpp"

#include "base/hash.hpp"
#include "kv/model/fenced_retries.hpp"
#include "strong/model/plan.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

constexpr std::size_t inventory_examples_max = 10;
constexpr std::size_t inventory_requests_max = 4000;
constexpr std::size_t inventory_bytes_max = std::size_t{16} << 20;

Result<Inventory> list_receipts(const Rows& rows, const InventoryCall& request) {
  Inventory page;
  if (request.fence_birth == 0) return page;
  std::size_t visited = 0;
  const auto visit = [&](std::string_view row, const SharedBytes& value) {
    if (visited >= inventory_bytes_max || page.requests.size() == inventory_requests_max) {
      page.next = row;
      return ScanStep::stop;
    }
    visited += row.size() + value.size();
    const std::string_view key = idempotency_key_of(row.substr(1));
    const kv::SessionTag tag = kv::parse_session_key(key);
    if (!kv::is_born_before(tag, request.fence_birth))
      page.requests.push_back(kv::fenced_request_name(hash64(key), !tag));
    return ScanStep::next;
  };
  engine::Range range = rows_of(RowKind::receipt);
  range.start = std::clamp(request.position, range.start, range.end);
  if (const Status scanned = scan_rows(rows, std::move(range), nullptr, visit); !scanned)
    return scanned.error();
  return page;
}

void add_live_leases(const TermContext& term, Inventory& page) {
  for (const auto& [id, lease] : term.leases.records()) {
    if (lease.row.ended || ++page.leases > inventory_examples_max) continue;
    std::string& text = page.examples.emplace_back("lease " + format_revision(id));
    if (const auto locks = term.locks.held_by(id); !locks.empty())
      text += ", lock " + locks.front();
    if (!lease.keys.empty()) text += ", key " + *lease.keys.begin();
  }
}

}  // namespace

void serve_inventory(TermContext& term, CallHandle call, InventoryCall request) {
  const auto respond = [&term, call](Result<Inventory> page) {
    if (!page) return term.calls.respond(call, storage_failure(page.error()));
    add_live_leases(term, *page);
    term.calls.respond_read(call, term.journal.last(), std::move(*page));
  };
  term.journal.after_apply([&term, respond, wanted = std::move(request)] {
    term.effects.offload([wanted](const Rows& rows) { return list_receipts(rows, wanted); },
                         respond);
  });
}

}  // namespace ouro::strong
