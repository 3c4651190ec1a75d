#include "engine/db/error_handler.hpp"

namespace ouro::engine {

Error ErrorHandler::cause() const {
  const std::lock_guard lock(mutex_);
  return cause_;
}

Error ErrorHandler::closed() const {
  const std::string& directory = config_.options.directory;
  const std::lock_guard lock(mutex_);
  if (!failed())
    return {cause_.code, "writes to " + directory + " are suspended: " + cause_.message +
                             "; they resume automatically when the cause is fixed"};
  return {ErrorCode::closed, "the database in " + directory + " no longer accepts writes: " +
                                 to_string(cause_) + "; fix the cause and reopen it"};
}

Error ErrorHandler::fail(const Error& error) {
  const std::lock_guard lock(mutex_);
  if (!failed()) {
    const bool suspended = blocked();
    cause_ = error;
    failed_.store(true);
    if (suspended) release_commits_();
  }
  return error;
}

bool ErrorHandler::suspend(LogKind file, const Error& cause) {
  const std::lock_guard lock(mutex_);
  if (!config_.managed.load() || !may_resume_ || failed() || !is_transient(cause)) return false;
  if (!blocked()) suspensions_.add();
  cause_ = cause;
  broken_flag(file).store(true);
  return true;
}

void ErrorHandler::stop_resuming() {
  {
    const std::lock_guard lock(mutex_);
    may_resume_ = false;
    if (!blocked()) return;
    failed_.store(true);
  }
  release_commits_();
}

void ErrorHandler::note_background_error(const Status& status) {
  const std::lock_guard lock(mutex_);
  background_error_ = status ? std::string() : to_string(status.error());
}

void ErrorHandler::append_background_error(std::string& text) const {
  const std::lock_guard lock(mutex_);
  if (!background_error_.empty()) text += " (" + background_error_ + ")";
}

}  // namespace ouro::engine
