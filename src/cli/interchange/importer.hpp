// Writes the records of an import to a cluster, or only checks them.
#pragma once

#include "cli/interchange/batch_client.hpp"
#include "cli/interchange/batch_operation.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace ouro::cli {

/// A dry run makes the same decisions as a real one and leaves out only the writes.
class Importer {
 public:
  Importer(BatchClient batches, bool dry_run) : batches_(std::move(batches)), dry_run_(dry_run) {}

  /// Both return false after reporting a failure that ends the import. A rejected record does not.
  bool add(ImportRecord record);
  bool flush();

  std::uint64_t stored() const { return stored_; }

  /// Such as "imported 2 keys, 1 skipped as expired".
  std::string summary() const;

  int exit_code() const;

 private:
  /// Identifies a record in messages.
  struct Origin {
    std::uint64_t line = 0;
    std::string key;
  };

  const BucketLimits& limits_of(const std::string& bucket);
  bool enqueue(const ImportRecord& record);
  bool write_after_read(const ImportRecord& record, const BucketLimits& limits);
  /// The cluster's feature level, or 0 if this user cannot restore now.
  unsigned restore_level();
  bool restore(const ImportRecord& record, const BucketLimits& limits);
  void reject(const Origin& origin, std::string_view reason);
  /// Returns whether the operation succeeded, and rejects the record if not.
  bool check_result(const Origin& origin, const Json& result);

  BatchClient batches_;
  const bool dry_run_;
  std::map<std::string, BucketLimits> limits_;
  bool limits_unknown_ = false;
  std::optional<unsigned> restore_level_;

  std::vector<std::string> operations_;
  std::vector<Origin> origins_;
  std::set<std::pair<std::string, std::string>> queued_keys_;
  std::size_t queued_bytes_ = 0;

  std::uint64_t stored_ = 0, rejected_ = 0, expired_ = 0, leased_ = 0, flattened_ = 0;
  bool denied_ = false;
};

}  // namespace ouro::cli
