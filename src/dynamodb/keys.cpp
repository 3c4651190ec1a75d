#include "dynamodb/keys.hpp"

#include "base/check.hpp"
#include "base/hash.hpp"
#include "base/text.hpp"
#include "dynamodb/number.hpp"
#include "dynamodb/stored.hpp"

#include <fmt/core.h>

#include <iterator>
#include <span>
#include <utility>

namespace ouro::dynamodb {
namespace {

/// Sorts before every escaped byte.
constexpr std::string_view term_terminator("\0\1", 2);

std::string sortable(const Value& value) {
  return value.type == Type::number ? sortable_number(value.bytes) : value.bytes;
}

std::string escaped_sortable(const Value& value) {
  std::string escaped;
  for (const char byte : sortable(value)) {
    escaped += byte;
    if (byte == '\0') escaped += '\xff';
  }
  return escaped;
}

void append_hash(std::string& out, std::uint64_t hash) {
  fmt::format_to(std::back_inserter(out), "{:08x}", static_cast<std::uint32_t>(hash));
}

std::string with_partition(std::string out, std::span<const Value> partition) {
  std::string hashed, sized;
  for (const Value& value : partition) {
    const std::string bytes = sortable(value);
    hashed += bytes;
    sized.append(std::to_string(bytes.size())).append(1, ':').append(bytes).push_back('/');
  }
  out.reserve(out.size() + sized.size() + 48);
  append_hash(out, hash64(hashed) >> 32);
  out.append(1, ':').append(sized);
  return out;
}

/// How the terms with this partition key and these first attributes of the sort key begin.
std::string term_prefix(std::span<const Value> partition, std::span<const Value> sort) {
  std::string prefix = with_partition({}, partition);
  for (const Value& value : sort) prefix.append(escaped_sortable(value)).append(term_terminator);
  return prefix;
}

/// The first string after all that begin with `prefix`, which has a byte other than 0xff.
std::string after_prefix(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

std::size_t size_limit(const KeySchema& schema, std::size_t at) {
  return at < schema.partition_count ? partition_key_size_max : sort_key_size_max;
}

std::string empty_key_text(const Value& value) {
  return fmt::format("The AttributeValue for a key attribute cannot contain an empty {} value.",
                     value.type == Type::string ? "string" : "binary");
}

/// The attributes of a stored item that the schema names.
Item stored_key(const KeySchema& schema, const JsonTree& item) {
  Item key;
  for (const KeyAttribute& attribute : schema.attributes)
    if (std::optional<Value> value = stored_attribute(item, attribute.name))
      assign(key, attribute.name, std::move(*value));
  return key;
}

/// The inverse of the escapes of escaped_sortable().
std::string unescaped(std::string_view escaped) {
  std::string bytes;
  for (std::size_t at = 0; at < escaped.size(); at += escaped[at] == '\0' ? 2 : 1)
    bytes += escaped[at];
  return bytes;
}

/// Of a key, or with `escaped` of a term. The caller verifies the result by encoding it.
Item attributes_in(const KeySchema& schema, std::string_view key, bool escaped) {
  Item item;
  const auto add = [&item](const KeyAttribute& attribute, std::string_view text) {
    const Type type = type_of(attribute);
    std::optional<std::string> bytes =
        type == Type::number ? number_from_sortable(text) : std::string(text);
    if (bytes) assign(item, attribute.name, Value(type, *std::move(bytes)));
  };
  std::string_view rest = key.substr(key.find(':') + 1);
  for (const KeyAttribute& attribute : schema.partition()) {
    const std::size_t start = rest.find(':') + 1;
    const auto length = parse_integer<std::size_t>(rest.substr(0, start - 1));
    if (start == 0 || !length || *length >= rest.size() - start) return {};
    add(attribute, rest.substr(start, *length));
    rest.remove_prefix(start + *length + 1);
  }
  for (const KeyAttribute& attribute : schema.sort()) {
    const std::string_view text = escaped ? rest.substr(0, rest.find(term_terminator)) : rest;
    add(attribute, escaped ? unescaped(text) : std::string(text));
    rest.remove_prefix(std::min(rest.size(), text.size() + term_terminator.size()));
  }
  return item;
}

KeySpan span_of(const std::string& prefix, const KeyCondition& condition, bool in_index) {
  const auto first = [&](const Value& sort) {
    return prefix + (in_index ? escaped_sortable(sort) : sortable(sort));
  };
  const auto after = [&](const Value& sort) {
    return in_index ? after_prefix(first(sort).append(term_terminator)) : first(sort) + '\0';
  };
  const Value& operand = condition.operand;
  switch (condition.op) {
    case KeyCondition::Op::any:
      break;
    case KeyCondition::Op::equal:
      return {prefix, first(operand), after(operand)};
    case KeyCondition::Op::less:
      return {prefix, prefix, first(operand)};
    case KeyCondition::Op::less_equal:
      return {prefix, prefix, after(operand)};
    case KeyCondition::Op::greater:
      return {prefix, after(operand), after_prefix(prefix)};
    case KeyCondition::Op::greater_equal:
      return {prefix, first(operand), after_prefix(prefix)};
    case KeyCondition::Op::between:
      return {prefix, first(operand), after(condition.upper)};
    case KeyCondition::Op::begins_with:
      return {prefix, first(operand), after_prefix(first(operand))};
  }
  return {prefix, prefix, after_prefix(prefix)};
}

}  // namespace

Type type_of(const KeyAttribute& attribute) {
  if (attribute.type == cluster::KeyType::string) return Type::string;
  return attribute.type == cluster::KeyType::number ? Type::number : Type::binary;
}

std::string table_prefix(std::string_view table) { return std::string(table) + '/'; }

std::string partition_prefix(std::string_view table, const Value& partition) {
  return with_partition(table_prefix(table), {&partition, 1});
}

Status check_key_value(const KeySchema& schema, std::size_t at, const Value& value,
                       std::size_t preceding) {
  if (value.bytes.empty())
    return validation_error(fmt::format("One or more parameter values are not valid. {} Key: {}",
                                        empty_key_text(value), schema.attributes[at].name));
  if (preceding + size_of(value) <= size_limit(schema, at)) return {};
  if (at >= schema.partition_count)
    return invalid_parameter(
        "Aggregated size of all range keys has exceeded the size limit of 1024 bytes");
  return invalid_parameter(
      preceding == 0
          ? "Size of hashkey has exceeded the maximum size limit of2048 bytes"
          : "Aggregated size of all hash keys has exceeded the size limit of 2048 bytes");
}

Result<std::string> encode_key(std::string_view table, const KeySchema& schema, const Item& key) {
  const auto has = [&key](const KeyAttribute& attribute) {
    const Value* const value = find(key, attribute.name);
    return value != nullptr && value->type == type_of(attribute);
  };
  if (key.size() != schema.attributes.size() || !std::ranges::all_of(schema.attributes, has))
    return validation_error("The provided key element does not match the schema");
  return key_of_item(table, schema, key);
}

Result<std::string> key_of_item(std::string_view table, const KeySchema& schema, const Item& item) {
  std::string key;
  for (std::size_t at = 0; at < schema.attributes.size(); ++at) {
    const KeyAttribute& attribute = schema.attributes[at];
    const Value* const value = find(item, attribute.name);
    if (value == nullptr)
      return invalid_parameter(fmt::format("Missing the key {} in the item", attribute.name));
    if (value->type != type_of(attribute))
      return invalid_parameter(fmt::format("Type mismatch for key {} expected: {} actual: {}",
                                           attribute.name, name(type_of(attribute)),
                                           name(value->type)));
    if (const Status valid = check_key_value(schema, at, *value); !valid) return valid.error();
    if (key.empty())
      key = partition_prefix(table, *value);
    else
      key += sortable(*value);
  }
  return key;
}

std::optional<Item> decode_key(std::string_view table, const KeySchema& schema,
                               std::string_view key) {
  Item item = attributes_in(schema, key, false);
  const Result<std::string> encoded = encode_key(table, schema, item);
  if (!encoded || *encoded != key) return std::nullopt;
  return item;
}

void copy_key_attributes(const KeySchema& schema, const Item& item, Item& key) {
  for (const KeyAttribute& attribute : schema.attributes)
    if (const Value* const value = find(item, attribute.name)) assign(key, attribute.name, *value);
}

std::optional<std::string> index_term(const KeySchema& index, const Item& item) {
  if (!check_index_key("", index, item)) return std::nullopt;
  std::vector<Value> values;
  values.reserve(index.attributes.size());
  for (const KeyAttribute& attribute : index.attributes) {
    const Value* const value = find(item, attribute.name);
    if (value == nullptr) return std::nullopt;
    values.push_back(*value);
  }
  std::string term = term_prefix(std::span(values).first(index.partition_count),
                                 std::span(values).subspan(index.partition_count));
  if (index.sort().empty()) term += term_terminator;
  return term;
}

std::optional<std::string> index_term(const KeySchema& index, const JsonTree& item) {
  return index_term(index, stored_key(index, item));
}

std::optional<Item> decode_term(const KeySchema& index, std::string_view term) {
  Item item = attributes_in(index, term, true);
  if (index_term(index, item) != term) return std::nullopt;
  return item;
}

Status check_index_key(std::string_view index_name, const KeySchema& index, const Item& item) {
  std::size_t size = 0;  // of the partition key so far, and then of the sort key
  for (std::size_t at = 0; at < index.attributes.size(); ++at) {
    if (at == index.partition_count) size = 0;
    const KeyAttribute& attribute = index.attributes[at];
    const Value* const value = find(item, attribute.name);
    if (value == nullptr) continue;
    if (value->type != type_of(attribute))
      return invalid_parameter(
          fmt::format("Type mismatch for Index Key {} Expected: {} Actual: {} IndexName: {}",
                      attribute.name, name(type_of(attribute)), name(value->type), index_name));
    if (value->bytes.empty())
      return validation_error(fmt::format(
          "One or more parameter values are not valid. A value specified for a secondary index key "
          "is not supported. {} IndexName: {}, IndexKey: {}",
          empty_key_text(*value), index_name, attribute.name));
    size += size_of(*value);
    if (const std::size_t limit = size_limit(index, at); size > limit)
      return invalid_parameter(
          fmt::format("Size limit exceeded for Index Key {} Actual Size: {} bytes Max Size: {} "
                      "bytes IndexName: {}",
                      attribute.name, size, limit, index_name));
  }
  return {};
}

Status check_index_key(std::string_view index_name, const KeySchema& index, const JsonTree& item) {
  return check_index_key(index_name, index, stored_key(index, item));
}

KeySpan table_span(std::string_view table, const KeyCondition& condition) {
  return span_of(with_partition(table_prefix(table), condition.partition), condition, false);
}

KeySpan index_span(const KeyCondition& condition) {
  return span_of(term_prefix(condition.partition, condition.leading), condition, true);
}

KeySpan segment_span(std::string_view prefix, std::uint32_t segment, std::uint32_t total) {
  check(segment < total);
  const auto start_of = [prefix, total](std::uint64_t index) {
    std::string start(prefix);
    if (index == total) return start + 'g';  // after every hexadecimal digit
    append_hash(start, (index << 32) / total);
    return start;
  };
  return {std::string(prefix), start_of(segment), start_of(segment + 1)};
}

}  // namespace ouro::dynamodb
