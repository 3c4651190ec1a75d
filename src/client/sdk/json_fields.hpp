// What the sources of json_codec.hpp share.
#pragma once

#include "base/base64.hpp"
#include "base/json_numbers.hpp"
#include "client/sdk/retry.hpp"

#include <nlohmann/json.hpp>

#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::sdk {

using Json = nlohmann::json;

/// Runs `read` on the parsed body. The JSON library reports a wrong shape by throwing.
template <class T, class Read>
Outcome<T> decode(std::string_view body, const Read& read) {
  try {
    return read(Json::parse(body));
  } catch (const std::exception& error) {
    return Failure{Failure::Kind::not_applied, "bad_response",
                   std::string("cannot decode the response: ") + error.what()};
  }
}

inline Outcome<std::string> encode(const Json& document) {
  try {
    return document.dump();
  } catch (const Json::exception&) {
    return invalid_call(
        "a bucket name, content type, metadata, patch or option is not valid UTF-8");
  }
}

inline const Json::array_t& array_of(const Json& object, const char* field) {
  return object.at(field).get_ref<const Json::array_t&>();
}

inline std::string text_of(const Json& object, const std::string& field) {
  const auto found = object.find(field);
  return found == object.end() || found->is_null() ? std::string() : found->get<std::string>();
}

/// The bytes in FIELD_base64 or FIELD.
inline std::string bytes_of(const Json& object, const std::string& field) {
  const std::string encoded = text_of(object, field + "_base64");
  if (encoded.empty()) return text_of(object, field);
  Result<std::string> bytes = decode_base64(encoded, Base64::standard);
  if (!bytes) throw std::invalid_argument(bytes.error().message);
  return *std::move(bytes);
}

inline std::string next_cursor(const Json& page) {
  return page.at("more").get<bool>() ? page.at("cursor").get<std::string>() : std::string();
}

/// Adds a member to an encoded object that has others. `json` stays text, so its numbers stay
/// exact.
inline Outcome<std::string> with_member(Outcome<std::string> object, const std::string& name,
                                        std::string_view json) {
  // More than one value would add further members.
  if (!Json::accept(extract_numbers(json).json))
    return invalid_call("`" + name + "` is not valid JSON");
  if (object) object->insert(object->size() - 1, ",\"" + name + "\":" + std::string(json));
  return object;
}

}  // namespace ouro::sdk
