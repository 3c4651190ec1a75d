// Turns the edit of a document into a JSON merge patch (RFC 7396). Numbers keep their text.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>

namespace ouro::cli {

/// `document` with one field per line, for an editor. Error invalid_argument if it is no object.
Result<std::string> indented_document(std::string_view document);

/// The smallest patch that turns `before` into `after`; "{}" if they are equal.
/// Errors: invalid_argument if either is no JSON object; unsupported if the edit sets a field to
/// null, which a patch cannot store.
Result<std::string> merge_patch_between(std::string_view before, std::string_view after);

}  // namespace ouro::cli
