// What a replica changes after a merge, so that two attempts count as one write and a renewal
// undoes nothing (rules R23 to R25 in docs/internals/rules.md). Pure.
//
// A correction is written under new dots like any write, so replicas converge although each has
// its own archive and corrects at its own time.
#pragma once

#include "kv/model/archived_request.hpp"
#include "kv/model/object.hpp"
#include "kv/model/sessions.hpp"
#include "kv/model/types/replacement.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

namespace ouro::kv {

/// Finds a key's archived record by RequestId::key. Empty if the archive is.
using ArchiveLookup = std::function<std::optional<ArchivedRequest>(std::uint64_t)>;

/// As replaced_attempts(), for the values whose other attempt is only in the archive.
DotSet archived_attempts(const std::vector<Sibling>& live, const ArchiveLookup& archive,
                         std::uint64_t now);

/// The correction of a document or a counter that a merge has changed from `before` to `live`. It
/// has no entries if none is needed.
Replacement typed_correction(const std::vector<Sibling>& before, const std::vector<Sibling>& live,
                             const ArchiveLookup& archive, const Retention& retention);

}  // namespace ouro::kv
