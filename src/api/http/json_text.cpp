#include "api/http/json_text.hpp"

#include "api/http/json_parts.hpp"
#include "api/http/text.hpp"
#include "base/base64.hpp"
#include "json/json_string.hpp"
#include "json/plain_run.hpp"

#include <cstddef>

namespace ouro::api {

std::size_t plain_run(std::string_view text) {
  return static_cast<std::size_t>(end_of_plain_run(text.data(), text.data() + text.size()) -
                                  text.data());
}

void put_json_text(std::string& out, std::string_view text) {
  if (is_utf8(text)) return append_json_string(out, text);
  out += Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
}

void put_json_name(std::string& out, std::string_view name) {
  out += ",\"";
  out += name;
  out += "\":";
}

void put_json_bytes(std::string& out, std::string_view name, std::string_view bytes) {
  if (is_utf8(bytes)) {
    put_json_name(out, name);
    return append_json_string(out, bytes);
  }
  put_json_name(out, std::string(name) + "_base64");
  append_json_string(out, encode_base64(bytes, Base64::standard));
}

}  // namespace ouro::api
