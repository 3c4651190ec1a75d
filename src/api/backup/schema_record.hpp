// Table definitions for commands that may not know tables, as the first record of their bucket.
//
// A node cannot tell the command of release 0.4.0 from that of 0.5.0. Both save records verbatim,
// and unlike the bucket's properties, a record has room for all definitions.
#pragma once

#include "api/backup/record_transfer.hpp"

#include <optional>

namespace ouro::api {

/// The first page of read_strong() for a bucket of type dynamodb, preceded by the schema record.
Task<Checked<RecordPage>> read_with_schema(const Services& with, kv::RangeRead request);

/// Fails a restore that sends a schema record but has created no table. Its command does not know
/// that record, and would drop the items or retry them in vain.
Task<std::optional<Problem>> problem_with_schema(const Services& with, const RestoreBatch& batch);

}  // namespace ouro::api
