// The properties, indexes and tables that a bucket had at a time. Pure code.
#pragma once

#include "backup/format/log_object.hpp"
#include "backup/format/manifest.hpp"
#include "runtime/backup_changes.hpp"

#include <map>
#include <optional>
#include <string>

namespace ouro::backup {

/// A follower notices a new definition only at its next read. For a time in between, the changes
/// of a table's items tell whether it existed yet, or still.
class DefinitionReplay {
 public:
  /// `base` is from a backup that began at `base_time`.
  DefinitionReplay(BucketInfo base, WallTime base_time, WallTime time);

  /// In the order of the log. Error corruption.
  Status add(const LoggedDefinition& definition);
  /// A change up to the time.
  void add(const BackupChange& change);

  BucketInfo result() const;

 private:
  struct LastChanges {
    WallTime put = 0;
    WallTime purge = 0;
  };

  LastChanges last_changes(const SavedTable& table) const;

  BucketInfo before_;  // the last that was read by `time_`
  WallTime before_time_;
  WallTime time_;
  bool has_tables_;
  std::optional<BucketInfo> after_;            // the next one
  std::map<std::string, LastChanges> tables_;  // by name
};

}  // namespace ouro::backup
