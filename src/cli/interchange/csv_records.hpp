// Reads records from CSV and TSV files as spreadsheets save them.
#pragma once

#include "cli/interchange/record.hpp"
#include "cli/interchange/text_input.hpp"

#include <memory>

namespace ouro::cli {

/// Fails if the table has no header row. `options` must outlive the reader.
Result<std::unique_ptr<RecordReader>> csv_records(TextInput input, const ImportOptions& options);

}  // namespace ouro::cli
