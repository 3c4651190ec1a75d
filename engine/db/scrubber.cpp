#include "engine/db/scrubber.hpp"

#include <utility>

namespace ouro::engine {

bool Scrubber::begin_file(const Version& version) {
  TableFile next;
  for (const TableFile& file : version.files()) {
    const std::uint64_t number = file->meta().number;
    if (number > last_ && number < round_end_ && (!next || number < next->meta().number))
      next = file;
  }
  const auto values = version.value_files().upper_bound(last_);
  if (values != version.value_files().end() &&
      values->first < (next ? next->meta().number : round_end_)) {
    last_ = values->first;
    values_ = values->second.file;
    offset_ = 0;
    return true;
  }
  if (!next) return false;
  last_ = next->meta().number;
  file_ = std::move(next);
  verifier_ = std::make_unique<TableVerifier>(*file_);
  return true;
}

Result<bool> Scrubber::step(std::size_t bytes, VerifyReport& report, ScrubProgress& progress) {
  if (values_) {
    const Result<std::uint64_t> reached = values_->verify(offset_, bytes, report);
    if (!reached) return reached.error();
    progress.bytes += *reached - std::exchange(offset_, *reached);
    return offset_ == values_->size();
  }
  const std::uint64_t before = verifier_->bytes_read();
  Result<bool> done = verifier_->step(bytes, report);
  progress.bytes += verifier_->bytes_read() - before;
  if (!report.damage.empty() || (!done && indicates_damage(done.error()))) file_->mark_damaged();
  return done;
}

void Scrubber::end_file() {
  verifier_.reset();
  file_.reset();
  values_.reset();
}

void Scrubber::seek(ScrubCursor to) {
  if (to == cursor()) return;
  end_file();
  last_ = to.after;
  round_end_ = to.before;
}

ScrubProgress Scrubber::advance(const Version& version, std::uint64_t next_number,
                                std::size_t bytes) {
  ScrubProgress progress;
  // What is no longer part of the database is not worth checking, and must not be kept on disk.
  if (!version.find(last_) && !version.value_files().contains(last_)) end_file();
  while (progress.bytes < bytes) {
    if (!file_ && !values_) {
      if (round_end_ == 0) round_end_ = next_number;
      if (!begin_file(version)) {
        last_ = round_end_ = 0;
        progress.round_complete = true;
        return progress;
      }
    }
    VerifyReport report;
    const auto done = step(bytes - progress.bytes, report, progress);
    for (std::string& damage : report.damage) progress.damage.push_back(std::move(damage));
    if (!done) progress.damage.push_back(to_string(done.error()));
    if (done && !*done) continue;
    end_file();
  }
  return progress;
}

}  // namespace ouro::engine
