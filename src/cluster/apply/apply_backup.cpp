// The records of the cluster's last successful backup and of its backup follower.
#include "cluster/apply/apply_parts.hpp"
#include "cluster/state/rules.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace ouro::cluster::apply_parts {
namespace {

/// C0 controls, DEL, and C1 controls in UTF-8. The record is printed on operators' terminals.
bool has_control_character(std::string_view text) {
  unsigned char previous = 0;
  for (const char each : text) {
    const auto byte = static_cast<unsigned char>(each);
    if (byte < 0x20 || byte == 0x7f || (previous == 0xc2 && byte < 0xa0)) return true;
    previous = byte;
  }
  return false;
}

Status check_backup_text(const char* what, std::string_view text, std::size_t bytes_max) {
  if (!text.empty() && text.size() <= bytes_max && !has_control_character(text)) return {};
  return invalid("the backup's " + std::string(what) + " must have 1 to " +
                 std::to_string(bytes_max) + " bytes and no control characters");
}

/// "s3://key:secret@bucket", where the secret may contain slashes.
bool has_url_credentials(std::string_view destination) {
  const std::size_t scheme_end = destination.find("://");
  if (scheme_end == destination.npos) return false;
  const std::string_view rest = destination.substr(scheme_end + 3);
  return rest.contains('@') && rest.find_first_of(":@") < rest.find('/');
}

Status check_backup_destination(std::string_view destination) {
  if (has_url_credentials(destination))
    return invalid("the backup's destination must not contain credentials");
  return check_backup_text("destination", destination, StateLimits::backup_destination_bytes);
}

Status check_follower_record(const FollowerRecord& follower) {
  if (follower.buckets.size() > StateLimits::followed_buckets)
    return invalid("a follower can report at most " +
                   std::to_string(StateLimits::followed_buckets) + " buckets");
  for (const auto& [name, bucket] : follower.buckets) {
    if (Status named = check_bucket_name(name); !named) return named;
    if (bucket.latest_us < bucket.earliest_us)
      return invalid("the interval of bucket " + name + " cannot end before it begins");
  }
  return check_backup_destination(follower.destination);
}

Status check_backup_record(const BackupRecord& backup) {
  Status checked = check_backup_text("id", backup.id, StateLimits::backup_id_bytes);
  if (checked) checked = check_backup_destination(backup.destination);
  if (!checked) return checked;
  if (backup.finished_us < backup.started_us)
    return invalid("the backup cannot finish before it starts");
  return {};
}

}  // namespace

// The order of the log decides, not the times: a record from a clock that was far ahead must not
// block later ones. The state's audit trail is left out, because backups would soon fill it.
Result<Applied> carry_out(State& state, const RecordBackup& record, const Origin& /*origin*/) {
  const BackupRecord& backup = record.backup;
  if (backup == BackupRecord()) {
    if (!state.last_backup) return already(state, "no backup is recorded");
    std::string what = "the record of backup " + state.last_backup->id + " is cleared";
    begin(state);
    state.last_backup.reset();
    return untold(state, std::move(what));
  }
  if (const Status checked = check_backup_record(backup); !checked) return checked.error();
  std::string what = "backup " + backup.id + " to " + backup.destination + " succeeded";
  if (state.last_backup == backup) return already(state, std::move(what));
  begin(state);
  state.last_backup = backup;
  return untold(state, std::move(what));
}

Result<Applied> carry_out(State& state, const RecordFollower& record, const Origin& /*origin*/) {
  std::string what = "the report of the backup follower is cleared";
  if (record.follower) {
    if (const Status checked = check_follower_record(*record.follower); !checked)
      return checked.error();
    what = "the backup follower to " + record.follower->destination + " has reported";
  }
  if (state.follower == record.follower) return already(state, std::move(what));
  begin(state);
  state.follower = record.follower;
  return untold(state, std::move(what));
}

}  // namespace ouro::cluster::apply_parts
