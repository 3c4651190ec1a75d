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
#include <span>
#include <vector>

namespace ouro::kv {

/// Finds a key's archived record by RequestId::key. Empty if the archive is.
using ArchiveLookup = std::function<std::optional<ArchivedRequest>(std::uint64_t)>;

/// As replaced_attempts(), for the values whose other attempt is only in the archive.
DotSet archived_attempts(const std::vector<Sibling>& live, const ArchiveLookup& archive,
                         std::uint64_t now);

/// The correction of a document or a counter that a merge has changed from `before` to `live`. It
/// has no entries if none is needed. `compared` has the results of repeated_add().
Replacement typed_correction(const std::vector<Sibling>& before, const std::vector<Sibling>& live,
                             const ArchiveLookup& archive, const Retention& retention,
                             std::span<const RepeatedAdd> compared = {});

/// Nothing unless the records of two archives are different attempts of one add.
std::optional<RepeatedAdd> repeated_add(const ArchivedRequest& one, const ArchivedRequest& other);

/// The RequestId::key of each record that apply_archive() may look up. Empty unless the key has
/// concurrent entries and is busy enough to have evicted records.
std::vector<std::uint64_t> requests_to_look_up(const std::vector<Sibling>& live);

/// Makes `live` read as it will once the replica with this archive has merged it, and returns
/// whether it has changed. The result is for readers only: a hidden entry may repeat a dot.
bool apply_archive(std::vector<Sibling>& live, const ArchiveLookup& archive, std::uint64_t now);

}  // namespace ouro::kv
