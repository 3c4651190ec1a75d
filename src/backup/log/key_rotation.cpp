#include "backup/log/key_rotation.hpp"

#include <algorithm>
#include <vector>

namespace ouro::backup {
namespace {

/// The keys of `file`, and then those that it has dropped: the newest log object may need one.
Result<Keyring> rotated_keyring(const Keyring& current, const Keyring& file) {
  if (file.active() == nullptr)
    return Error{ErrorCode::invalid_argument, "the key file has no key for encrypting"};
  // It may be the wrong file. One object under a lost key makes the rest of the log unusable.
  if (file.find(current.active_id()) == nullptr)
    return Error{ErrorCode::invalid_argument,
                 "the key file lacks that key, which restores need; append it to the file"};
  std::vector<MasterKey> keys = file.keys();
  for (const MasterKey& key : current.keys())
    if (file.find(key.id) == nullptr && keys.size() < Keyring::keys_max) keys.push_back(key);
  std::string text;
  for (const MasterKey& key : keys) text += key_file_entry(key.secret);
  Result<Keyring> merged = Keyring::parse(text);
  erase_secret(text);
  return merged;
}

bool is_covered_by(const Keyring& file, const Keyring& current) {
  const auto is_known = [&](const MasterKey& key) { return current.find(key.id) != nullptr; };
  return file.active_id() == current.active_id() && std::ranges::all_of(file.keys(), is_known);
}

}  // namespace

bool KeyRotation::poll(Environment& environment) {
  pending_.reset();
  const std::string previous = std::exchange(warning_, {});
  const Result<std::shared_ptr<const Keyring>> file = read_();
  if (file && is_covered_by(**file, keys_)) return false;
  Result<Keyring> next = file ? rotated_keyring(keys_, **file) : Result<Keyring>(file.error());
  if (next) {
    pending_ = *std::move(next);
    return true;
  }
  warning_ = "warning: still encrypting with key " + key_id_text(keys_.active_id()) + ": " +
             next.error().message;
  if (warning_ != previous) environment.notify(warning_);
  return false;
}

bool KeyRotation::apply() {
  if (!pending_) return false;
  keys_ = *std::move(pending_);
  pending_.reset();
  return true;
}

}  // namespace ouro::backup
