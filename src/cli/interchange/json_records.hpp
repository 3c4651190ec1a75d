// Reads records from JSON Lines, JSON arrays and objects, and the exports of Consul and etcd.
#pragma once

#include "cli/interchange/record.hpp"
#include "cli/interchange/text_input.hpp"

#include <memory>

namespace ouro::cli {

/// The input is a sequence of objects, arrays of objects and etcd responses. Unless the options
/// name a format, the first record decides whose fields they have. With ImportFormat::json_object,
/// each field of an object is a record. `options` must outlive the reader.
std::unique_ptr<RecordReader> json_records(TextInput input, const ImportOptions& options);

}  // namespace ouro::cli
