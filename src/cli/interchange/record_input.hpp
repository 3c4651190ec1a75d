// Opens an input of `ouro import`: recognizes its compression, encoding and format by content.
#pragma once

#include "cli/interchange/record.hpp"
#include "cli/interchange/text_input.hpp"

#include <memory>

namespace ouro::cli {

/// `options` must outlive the reader.
Result<std::unique_ptr<RecordReader>> open_records(ByteSource raw, const ImportOptions& options);

}  // namespace ouro::cli
