#include "strong/leader/effects.hpp"

#include "strong/leader/cut/pinned_rows.hpp"
#include "strong/model/encoding.hpp"

namespace ouro::strong {

Effects::Effects(Leadership& host, KeyLayout& layout)
    : host_(host), layout_(layout), rows_(with_logged_pins(host.rows())) {}

void Effects::drain() {
  while (!deferred_.empty()) {
    Continuation next = std::move(deferred_.front());
    deferred_.pop_front();
    next();
  }
}

void Effects::confirm(Continuation done) {
  host_.confirm([this, done = std::move(done)]() mutable {
    done();
    drain();
  });
}

void Effects::pace(std::size_t bytes, Continuation done) {
  host_.pace(bytes, [this, done = std::move(done)]() mutable {
    done();
    drain();
  });
}

void Effects::send(std::uint32_t shard, const ShardRequest& request, Instant deadline,
                   std::move_only_function<void(ShardResponse)> done) {
  send(shard, encode_shard_request(request, layout_.splits), deadline, std::move(done));
}

void Effects::send(std::uint32_t shard, SharedBytes request, Instant deadline,
                   std::move_only_function<void(ShardResponse)> done) {
  host_.send(shard, std::move(request), deadline,
             [this, done = std::move(done)](Result<SharedBytes> result) mutable {
               ShardResponse response = decode_shard_response(result);
               if (const auto* const failure = std::get_if<Failure>(&response))
                 layout_.learn(failure->moved);
               done(std::move(response));
               drain();
             });
}

Status scan_rows(const Rows& rows, engine::Range range, const engine::Snapshot* snapshot,
                 const std::function<ScanStep(std::string_view, const SharedBytes&)>& visit) {
  const std::unique_ptr<engine::Iterator> row = rows.scan(std::move(range), {.snapshot = snapshot});
  for (row->seek_to_first(); row->valid(); row->next()) {
    // The bytes have no owner: a visitor copies what it keeps.
    const ScanStep step = visit(row->key(), SharedBytes(nullptr, row->value()));
    if (step == ScanStep::corrupt) return corrupt_row(row->key());
    if (step == ScanStep::stop) break;
  }
  return row->status();
}

}  // namespace ouro::strong
