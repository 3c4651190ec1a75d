#include "kv/storage/expiry.hpp"

#include "kv/model/retries.hpp"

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

}  // namespace ouro::kv
