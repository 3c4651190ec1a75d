// Reads records from CSV and TSV files as spreadsheets save them.
#pragma once

#include "cli/interchange/record.hpp"
#include "cli/interchange/text_input.hpp"

#include <memory>

namespace ouro::cli {

/// Finds the header row, which is the first that names the key and value columns, and with it the
/// delimiter. Fails if there is none among the first lines. `options` must outlive the reader.
Result<std::unique_ptr<RecordReader>> csv_records(TextInput input, const ImportOptions& options);

}  // namespace ouro::cli
