// The text of header fields on which the server, the client library and the commands must agree.
#pragma once

#include <string>
#include <string_view>

namespace ouro {

/// The version that an ETag names: abc for each of abc, "abc" and W/"abc". An ETag identifies a
/// stored value whatever its content coding, so it loses no precision when compression weakens it.
std::string_view bare_etag(std::string_view etag);

/// The value of If-Match for `etag`, which is "*" or has any form that bare_etag() takes.
std::string if_match_value(std::string_view etag);

/// A metadata name for use after "Ouro-Meta-": its non-ASCII bytes are percent-encoded.
std::string encode_meta_name(std::string_view name);

/// The inverse of encode_meta_name(). Escapes of ASCII bytes are ordinary text, and so is the whole
/// name if it does not decode to UTF-8.
std::string decode_meta_name(std::string_view encoded);

}  // namespace ouro
