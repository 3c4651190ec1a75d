// Interprets the fields of a JSON object or a table row as a key with its values.
#pragma once

#include "cli/interchange/json_scanner.hpp"
#include "cli/interchange/record.hpp"

#include <set>
#include <string>

namespace ouro::cli {

/// The prefix of fields and columns that each hold one item of metadata.
constexpr std::string_view meta_field_prefix = "meta.";

/// One per input, so that each kind of warning is given once.
class RecordBuilder {
 public:
  /// `options` must outlive the builder. `table` is true if the fields are cells.
  RecordBuilder(const ImportOptions& options, bool table) : options_(options), table_(table) {}

  /// A record in the format of `ouro export`, or with the fields that the options name.
  Result<ImportRecord> build(InputObject object);

  /// An entry of `consul kv export`.
  Result<ImportRecord> build_consul(const InputObject& object);

  /// An element of "kvs" of `etcdctl get -w json`.
  Result<ImportRecord> build_etcd(const InputObject& object);

  /// Warns about `line`, unless the same message was given before.
  void warn_once(std::uint64_t line, const std::string& message);

 private:
  Result<ImportRecord> start_record(const InputObject& object) const;
  /// The value for ImportRecord::type.
  std::string record_type(const InputObject& object, const std::string& bucket) const;
  Result<ImportRecord> build_from_named_fields(InputObject object, ImportRecord record);
  Result<StoredValue> read_stored_value(const InputObject& object, bool is_member = false);
  Status read_siblings(const InputField& field, ImportRecord& record);
  Result<std::int64_t> read_expires(std::uint64_t line, const InputField& field);
  Status check_field_names(const InputObject& object, std::string_view type = {});

  const ImportOptions& options_;
  const bool table_;
  std::set<std::string> warned_;
  std::uint64_t generated_keys_ = 0;
};

}  // namespace ouro::cli
