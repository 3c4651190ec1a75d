#include "api/data/kv_fields.hpp"

#include "api/http/text.hpp"
#include "api/http/value_meta.hpp"
#include "kv/model/object.hpp"
#include "runtime/header_text.hpp"

#include <algorithm>
#include <array>
#include "api/http/negotiation.hpp"

namespace ouro::api {
namespace {

constexpr std::string_view meta_prefix = "Ouro-Meta-";

struct Known {
  std::string_view name;
  std::string_view KvFields::*view;
};
constexpr std::array known{
    Known{"Accept", &KvFields::accept},
    Known{"Content-Type", &KvFields::content_type},
    Known{"Ouro-Context", &KvFields::context},
    Known{"If-None-Match", &KvFields::if_none_match},
    Known{"If-Match", &KvFields::if_match},
    Known{"If-Modified-Since", &KvFields::if_modified_since},
    Known{"If-Unmodified-Since", &KvFields::if_unmodified_since},
    Known{"If-Range", &KvFields::if_range},
    Known{"Range", &KvFields::range},
    Known{"Content-Encoding", &KvFields::content_encoding},
    Known{"Repr-Digest", &KvFields::repr_digest},
    Known{"Content-Digest", &KvFields::content_digest},
    Known{"Want-Repr-Digest", &KvFields::want_repr_digest},
    Known{"Idempotency-Key", &KvFields::idempotency_key},
    Known{"Ouro-TTL", &KvFields::ttl},
    Known{"Prefer", &KvFields::prefer},
    Known{"If-Fence", &KvFields::if_fence},
    Known{"Ouro-Lease", &KvFields::lease},
    Known{"Ouro-Type", &KvFields::bucket_type},
    Known{"Ouro-Retry", &KvFields::retry},
};

Problem repeated(std::string_view name) {
  if (name == "Ouro-Context")
    return Problem(400, "bad_context", "Ouro-Context is given twice: send only the latest");
  if (name == "Content-Type")
    return Problem(400, "bad_content_type", "Content-Type is given twice");
  return Problem(400, "repeated_field", std::string(name) + " is given twice");
}

/// Its draft wants the key quoted, and many clients do not.
std::string_view unquoted(std::string_view text) {
  const bool quoted = text.size() >= 2 && text.front() == '"' && text.back() == '"';
  return quoted ? text.substr(1, text.size() - 2) : text;
}

}  // namespace

Checked<bool> keep_field(KvFields& fields, std::string_view name, std::string_view value) {
  const auto found = std::ranges::find_if(
      known, [name](const Known& each) { return same_ignoring_case(each.name, name); });
  if (found == known.end()) return false;
  std::string_view& view = fields.*(found->view);
  // These two are lists, which may come in parts; one part is enough to answer well.
  const bool is_list = found->name == "Accept" || found->name == "Prefer";
  if (view.data() != nullptr && !is_list) return repeated(found->name);
  if (view.data() == nullptr) view = value;
  return true;
}

std::optional<Problem> keep_meta(KvFields& fields, std::string_view name, std::string_view value) {
  std::string key(name);
  std::ranges::transform(key, key.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
  });
  if (key.empty())
    return Problem(400, "bad_meta",
                   "Ouro-Meta- must be followed by a name, such as Ouro-Meta-Author");
  // Only a batch can send a name that is no valid header name.
  if (!MetaItem{key, value}.is_users())
    return Problem(400, "bad_meta",
                   "metadata name \"" + meta_name_in_header(key.substr(0, 80)) +
                       "\" is reserved: use a name that does not begin with a colon");
  add_meta(fields.meta, key, value);
  return std::nullopt;
}

std::optional<Problem> finish_fields(KvFields& fields) {
  fields.idempotency_key = unquoted(fields.idempotency_key);
  if (fields.content_type.size() > kv::content_type_size_max)
    return Problem(
        400, "bad_content_type",
        "Content-Type may have at most " + std::to_string(kv::content_type_size_max) + " bytes");
  const std::string_view key = fields.idempotency_key;
  if (key.data() != nullptr && (key.empty() || key.size() > kv::idempotency_key_size_max))
    return Problem(400, "bad_idempotency_key",
                   "Idempotency-Key must have 1 to " +
                       std::to_string(kv::idempotency_key_size_max) + " bytes");
  if (fields.retry.data() != nullptr && fields.retry != "1")
    return Problem(400, "bad_idempotency_key", "Ouro-Retry must be 1; omit it in a first attempt");
  return std::nullopt;
}

Checked<KvFields> read_fields(const HttpHead& head) {
  KvFields fields;
  if (auto problem = read_fields(head, fields)) return *std::move(problem);
  return fields;
}

std::optional<Problem> read_fields(const HttpHead& head, KvFields& fields) {
  const bool writes = head.method != HttpMethod::get && head.method != HttpMethod::head;
  for (const auto& [name, value] : head.fields) {
    const Checked<bool> kept = keep_field(fields, name, value);
    if (!kept) return kept.error();
    if (!*kept && writes && name.size() >= meta_prefix.size() &&
        same_ignoring_case(name.substr(0, meta_prefix.size()), meta_prefix))
      if (auto problem =
              keep_meta(fields, decode_meta_name(name.substr(meta_prefix.size())), value))
        return problem;
  }
  return finish_fields(fields);
}

bool names_etag(std::string_view etags, std::string_view etag) {
  while (!etags.empty()) {
    const std::string_view item = next_item(etags);
    if (item == "*" || (!etag.empty() && bare_etag(item) == etag)) return true;
  }
  return false;
}

bool accepts(std::string_view accept, std::string_view type) {
  return media_quality(accept, type) > 0;
}

bool prefers(std::string_view prefer, std::string_view preference) {
  while (!prefer.empty()) {
    std::string_view item = next_item(prefer);
    if (same_ignoring_case(next_item(item, ';'), preference)) return true;
  }
  return false;
}

std::optional<std::string_view> preference_value(std::string_view prefer, std::string_view name) {
  while (!prefer.empty()) {
    std::string_view item = next_item(prefer), value = next_item(item, ';');
    if (same_ignoring_case(next_item(value, '='), name)) return trimmed(value);
  }
  return std::nullopt;
}

}  // namespace ouro::api
