#include "strong/leader/key_remover.hpp"
#include "strong/model/index/index_changes.hpp"

#include <memory>

namespace ouro::strong {

struct KeyRemover::Removal {
  ReadSet reads;
  HoldId hold = 0;
  bool held = false;
  std::optional<WritePause::Pass> pass;
};

void KeyRemover::remove_if_due(std::string key) {
  if (!ownership_.owns(key)) return;
  const auto removal = std::make_shared<Removal>();
  removal->reads.keys.push_back({std::move(key), true, false});
  ++pending_;
  removal->hold = holds_.acquire(claims_of(removal->reads), Instant::max(), [this, removal](bool) {
    removal->held = true;
    if (!removal->pass) return;
    --blocked_;
    remove(removal);
  });
  // It asks for the pass without waiting for the hold, so that no later cut shows the key.
  pause_.admit(pause_.covers(removal->reads), Instant::max(),
               [this, removal](std::optional<WritePause::Pass> pass) {
                 removal->pass = pass;
                 if (removal->held) return remove(removal);
                 ++blocked_;
               });
}

void KeyRemover::remove(const std::shared_ptr<Removal>& removal) {
  pins_.preserve(writable_keys(removal->reads), [this, removal] {
    reader_.read(removal->reads, [this, removal](Result<SeenRows> seen) {
      if (seen) return finish(removal, seen->read);
      release(*removal);
      failed_ = true;
    });
  });
}

void KeyRemover::finish(const std::shared_ptr<Removal>& removal, const ShardRead& read) {
  const std::string& key = removal->reads.keys[0].key;
  const KeyRow& row = read.keys[0].row;
  const bool lost = row.lease != 0 && row.lease < first_revision(journal_.position().recovered_era);
  if (!lost && !is_overdue(row.expires, journal_.key_time())) return release(*removal);
  Part part;
  part.writes.push_back({key, {}, 0, row.expires, lost ? ChangeCause::lease : ChangeCause::expiry});
  delete_index_rows(read, part);
  old_rows_.read({key}, [this, removal, deletion = std::move(part)](const OldRows& old) mutable {
    release(*removal);
    journal_.write(std::move(deletion), old);
  });
}

void KeyRemover::release(const Removal& removal) {
  --pending_;
  holds_.release(removal.hold);
  if (removal.pass) pause_.release(*removal.pass);
}

std::optional<Failure> KeyRemover::check_overdue(CallHandle call, const ReadSet& reads,
                                                 const ShardRead& read) {
  if (read.receipt) return std::nullopt;
  bool overdue = false;
  const auto examine = [&](const std::string& key, const KeyRow& row) {
    if (!is_overdue(row.expires, call.arrived)) return;
    overdue = true;
    if (is_overdue(row.expires, journal_.key_time())) remove_if_due(key);
  };
  for (std::size_t at = 0; at < read.keys.size(); ++at)
    examine(reads.keys[at].key, read.keys[at].row);
  for (const RangedKey& each : read.ranged) examine(each.key, each.state.row);
  if (overdue) return overdue_key();
  return std::nullopt;
}

Failure overdue_key() {
  return {FailureCode::expiry_unconfirmed,
          "a key is past its expiry, which is not confirmed yet; after an outage that can take "
          "until the clocks have been steady for two minutes. Retry later"};
}

}  // namespace ouro::strong
