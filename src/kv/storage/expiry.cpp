#include "kv/storage/expiry.hpp"

#include "kv/model/retries.hpp"
#include "kv/model/shown.hpp"

#include <algorithm>
#include <optional>

namespace ouro::kv {

void ExpiryHorizon::advance(WallTime now) {
  const WallTime to = now > delay ? now - delay : 0;
  horizon_.store(to);
  if (to != 0 && heard_.load() > to) heard_.store(to);
}

bool ExpiryHorizon::passed(std::string_view record) const {
  if (!reached(last_expiry(record))) return false;
  const Result<Object> object = decode_record(SharedBytes(nullptr, record));
  const auto is_needed = [heard = heard_.load()](const Sibling& value) {
    const std::optional<Sibling> remains = remains_of(value);
    return remains && !expired(*remains, heard);
  };
  return object && std::ranges::none_of(object->live, is_needed);
}

// A record that still has a visible value is left to its home loop: what may go then depends on the
// bucket's conflict rule, and its index rows would have to change in the same batch.
std::optional<std::string> ExpiryHorizon::without_values(std::string_view record) const {
  const WallTime expiry = last_value_expiry(record);
  if (!reached(expiry)) return std::nullopt;
  Result<Object> object = decode_record(SharedBytes(nullptr, record));
  if (!object) return std::nullopt;  // reads and the scrub report it
  drop_expired(*object, cluster::Conflicts::siblings, expiry);
  if (object->empty()) return std::nullopt;
  std::string shrunk;
  for (const SharedBytes& piece : encode_record(*object)) shrunk.append(piece.view());
  if (shrunk.size() >= record.size()) return std::nullopt;
  return shrunk;
}

}  // namespace ouro::kv
