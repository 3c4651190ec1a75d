// Explains an empty result that looks like a mistake. The warnings hold no keys and no values.
#pragma once

#include "api/data/page_source.hpp"

#include <optional>
#include <span>
#include <string>

namespace ouro::api {

/// Why the values of `sample` cannot match `filter`, whatever its operands are. Pure.
std::optional<std::string> explain_mismatch(const kv::Filter& filter,
                                            std::span<const kv::Listed> sample);

// These read a few keys. If that fails or takes long, there is no warning.

/// Warns if the bucket of the call has neither keys nor properties.
Task<std::optional<std::string>> unknown_bucket_warning(const Call& call, Instant deadline);
/// For a scan or query whose first page is empty.
Task<std::optional<std::string>> explain_empty_page(const Call& call, const OpenedList& list);

}  // namespace ouro::api
