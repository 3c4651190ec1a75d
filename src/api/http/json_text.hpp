// JSON written straight into a string: for documents that are mostly long values.
//
// A document of nlohmann::json copies each of them, and looks at every byte by itself. For those
// who write thousands at a time; all others are better off with api/http/json_parts.hpp.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace ouro::api {

/// How many bytes from the first on stand for themselves in a JSON string.
std::size_t plain_run(std::string_view text);

/// Appends `text` as dump_json() would write it: in quotes, what must be escaped is, and what is no
/// UTF-8 is replaced.
void put_json_text(std::string& out, std::string_view text);

/// Appends a member of an object as put_bytes() has it: ,"name":"text" or, for bytes that are no
/// UTF-8, ,"name_base64":"…". `name` is plain.
void put_json_bytes(std::string& out, std::string_view name, std::string_view bytes);

/// Appends `,"name":` of a plain name.
void put_json_name(std::string& out, std::string_view name);

}  // namespace ouro::api
