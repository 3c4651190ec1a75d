#include "strong/model/index/table_schema.hpp"

#include "base/decimal.hpp"
#include "base/fields.hpp"
#include "cluster/state/tables.hpp"
#include "dynamodb/keys.hpp"
#include "dynamodb/stored.hpp"

#include <optional>
#include <utility>

namespace ouro::strong {
namespace {

/// IndexSpec::schema lists attributes, each after the letter of its cluster::KeyType or this one.
constexpr char ttl_attribute_mark = 'T';
/// Precedes the letter of each attribute of a partition key but its first.
constexpr char partition_attribute_mark = '+';

class SecondaryIndexSchema final : public RowSchema {
 public:
  SecondaryIndexSchema(std::string name, dynamodb::KeySchema key)
      : name_(std::move(name)), key_(std::move(key)) {}

  [[nodiscard]] std::vector<IndexEntry> entries_of(std::string_view key,
                                                   const JsonTree& document) const override {
    std::vector<IndexEntry> entries;
    if (std::optional<std::string> term = dynamodb::index_term(key_, document))
      entries.push_back({std::move(term->append(key))});
    return entries;
  }

  [[nodiscard]] std::optional<Failure> check_write(const JsonTree& document) const override {
    const auto checked = dynamodb::check_index_key(name_, key_, document);
    if (checked) return std::nullopt;
    return Failure{FailureCode::invalid_item, checked.error().message};
  }

 private:
  std::string name_;
  dynamodb::KeySchema key_;
};

/// Rounded up. Nothing unless `json` is a number from 1 on and below 10^12, which is 31,000 years.
std::optional<std::uint64_t> expiry_seconds(std::string_view json) {
  constexpr std::int64_t digits_max = 12;
  const std::optional<Decimal> number = Decimal::parse(json);
  if (!number || number->is_negative() || number->exponent() < 1 || number->exponent() > digits_max)
    return std::nullopt;
  const std::string_view digits = number->digits();
  const auto whole = static_cast<std::size_t>(number->exponent());
  std::uint64_t seconds = 0;
  for (std::size_t at = 0; at < whole; ++at)
    seconds = seconds * 10 + (at < digits.size() ? static_cast<unsigned>(digits[at] - '0') : 0);
  return seconds + (digits.size() > whole ? 1 : 0);
}

class ExpirySchema final : public RowSchema {
 public:
  explicit ExpirySchema(std::string attribute) : attribute_(std::move(attribute)) {}

  [[nodiscard]] std::vector<IndexEntry> entries_of(std::string_view key,
                                                   const JsonTree& document) const override {
    std::vector<IndexEntry> entries;
    const std::optional<dynamodb::Value> value = dynamodb::stored_attribute(document, attribute_);
    if (value && value->type == dynamodb::Type::number)
      if (const auto seconds = expiry_seconds(value->bytes))
        entries.push_back({expiry_term(*seconds).append(key)});
    return entries;
  }

 private:
  std::string attribute_;
};

}  // namespace

std::vector<IndexSpec> table_indexes(const cluster::TableSet& tables) {
  std::vector<IndexSpec> specs;
  for (const auto& [name, table] : tables.by_name) {
    if (table->phase == cluster::TablePhase::deleting) continue;
    const std::string prefix = dynamodb::table_prefix(name);
    for (const cluster::TableIndex& index : table->indexes) {
      std::vector<std::string> attributes;
      attributes.reserve(index.key.attributes.size());
      for (const cluster::KeyAttribute& attribute : index.key.attributes)
        attributes.push_back(static_cast<char>(attribute.type) + attribute.name);
      for (std::size_t at = 1; at < index.key.partition_count; ++at)
        attributes[at].insert(0, 1, partition_attribute_mark);
      specs.push_back(
          {index.id, index.name, prefix, IndexSpec::Kind::table, encode_fields(attributes)});
    }
    if (const std::optional<cluster::TimeToLive>& ttl = table->ttl) {
      const std::vector<std::string> attributes{ttl_attribute_mark + ttl->attribute};
      specs.push_back({ttl->id, "TTL", prefix, IndexSpec::Kind::table, encode_fields(attributes)});
    }
  }
  return specs;
}

std::shared_ptr<const RowSchema> make_table_schema(const IndexSpec& spec) {
  std::vector<std::string> attributes;
  if (!decode_fields(spec.schema, at_most(attributes, 2 * cluster::TableLimits::key_attributes)) ||
      attributes.empty())
    return nullptr;
  if (attributes.size() == 1 && attributes[0].starts_with(ttl_attribute_mark))
    return std::make_shared<const ExpirySchema>(attributes[0].substr(1));
  dynamodb::KeySchema key;
  for (std::string& marked : attributes) {
    if (key.attributes.size() == key.partition_count &&
        marked.starts_with(partition_attribute_mark)) {
      marked.erase(0, 1);
      ++key.partition_count;
    }
    const std::optional<dynamodb::Type> type = dynamodb::type_named(marked.substr(0, 1));
    if (!type || !dynamodb::is_ordered(*type)) return nullptr;
    key.attributes.push_back({marked.substr(1), static_cast<cluster::KeyType>(marked[0])});
  }
  return std::make_shared<const SecondaryIndexSchema>(spec.name, std::move(key));
}

std::string expiry_term(std::uint64_t seconds) {
  std::string term;
  put_big64(term, seconds);
  return term;
}

}  // namespace ouro::strong
