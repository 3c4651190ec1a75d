#include "api/http/value_meta.hpp"

#include <algorithm>
#include <set>
#include "api/http/text.hpp"
#include "base/coding.hpp"
#include "runtime/url.hpp"

namespace ouro::api {
namespace {

bool is_token_character(char c) {
  constexpr std::string_view punctuation = "!#$%&'*+-.^_`|~";
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         punctuation.find(c) != std::string_view::npos;
}

}  // namespace

bool is_meta_name(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, is_token_character);
}

std::string meta_name_in_header(std::string_view name) {
  std::string text;
  for (const char& c : name) {
    if (is_token_character(c))
      text += c;
    else
      text += percent_encode({&c, 1}, false);
  }
  return text;
}

std::string meta_text(std::string_view value) {
  if (is_utf8(value)) return std::string(value);
  std::string text;
  for (const char c : value) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x80) {
      text += c;
    } else {
      text += static_cast<char>(0xc0 | (byte >> 6));
      text += static_cast<char>(0x80 | (byte & 0x3f));
    }
  }
  return text;
}

void add_meta(std::string& meta, std::string_view name, std::string_view value) {
  put_sized(meta, name);
  put_sized(meta, value);
}

std::vector<MetaItem> read_meta(std::string_view meta) {
  std::vector<MetaItem> items;
  Reader reader(meta);
  while (!reader.rest().empty()) {
    const std::string_view name = reader.sized();
    const std::string_view value = reader.sized();
    if (!reader.ok()) break;
    items.push_back({name, value});
  }
  return items;
}

bool is_well_formed_meta(std::string_view meta) {
  Reader reader(meta);
  while (reader.ok() && !reader.rest().empty()) {
    if (reader.sized().empty()) return false;
    reader.sized();
  }
  return reader.ok();
}

bool fits_json_object(std::string_view meta) {
  std::set<std::string_view> names;
  const auto is_upper = [](char c) { return c >= 'A' && c <= 'Z'; };
  return std::ranges::all_of(read_meta(meta), [&](const MetaItem& item) {
    return is_meta_name(item.name) && std::ranges::none_of(item.name, is_upper) &&
           is_utf8(item.value) && names.insert(item.name).second;
  });
}

std::string_view find_meta(std::string_view meta, std::string_view name) {
  for (const MetaItem& item : read_meta(meta))
    if (item.name == name) return item.value;
  return {};
}

std::string without_stored_digest(std::string_view meta) {
  std::string kept;
  for (const MetaItem& item : read_meta(meta))
    if (item.name != meta_sha256) add_meta(kept, item.name, item.value);
  return kept;
}

}  // namespace ouro::api
