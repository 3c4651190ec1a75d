// Decodes the siblings that one write restores; see Together::put_record().
#pragma once

#include "base/shared_bytes.hpp"
#include "kv/model/object.hpp"
#include "kv/request.hpp"

#include <vector>

namespace ouro::kv {

/// The values of one backup record, oldest first, with their expiry and without dots and stamps.
/// They are parts of `record`. Fails with invalid_argument if `record` is anything else, or if a
/// value exceeds a limit.
Outcome<std::vector<Sibling>> restored_values(const SharedBytes& record);

}  // namespace ouro::kv
