// The rows and claims of an index on JSON fields, which the metadata declares. Pure.
#pragma once

#include "kv/model/index/index_schema.hpp"
#include "strong/model/index/row_schema.hpp"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

struct KeyLayout;

/// A position is the key's partition, followed by a position of kv::IndexSchema.
class JsonSchema final : public RowSchema {
 public:
  explicit JsonSchema(const cluster::IndexDefinition& definition)
      : definition_(definition), rows_(definition, 0) {}

  static IndexSpec spec_of(const cluster::IndexDefinition& definition);
  /// From IndexSpec::schema. Null if that is malformed.
  static std::shared_ptr<const JsonSchema> decode(std::string_view bytes);

  const kv::IndexSchema& rows() const { return rows_; }
  bool unique() const { return definition_.unique; }

  std::vector<IndexEntry> entries_of(std::string_view key, const JsonTree& document) const override;

  /// The positions with this prefix end in the keys that are unchecked (rule U5). No query reads
  /// them.
  std::string unchecked_prefix() const { return definition_.delimiter + "\xff\x03"; }

  /// Appends the claims of a key, if the index is unique. False if they are too many.
  bool add_claims(const KeyLayout& layout, std::string_view key, const JsonTree& document,
                  std::vector<std::string>& claims) const;
  /// The claim that every match of `filter` in the partition has, if there is one.
  std::optional<std::string> claim_of_matches(const KeyLayout& layout, std::string_view partition,
                                              const kv::Filter& filter) const;

 private:
  std::string claim_of(const KeyLayout& layout, std::string_view partition,
                       std::string_view tuple) const;

  cluster::IndexDefinition definition_;
  kv::IndexSchema rows_;
};

}  // namespace ouro::strong
