#include "backup/operations/pass_writer.hpp"

#include "base/check.hpp"
#include "runtime/backup_records.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace ouro::backup {

PassWriter::PassWriter(Options options, OpenSegment open)
    : options_(options), open_(std::move(open)), parts_(options.buckets) {}

Status PassWriter::add(std::size_t bucket, std::string_view records) {
  check(bucket < parts_.size());
  Part& part = parts_[bucket];
  buffered_ -= part.buffered();
  Status status;
  if (part.writer) {
    status = part.writer->add(records);
  } else {
    RecordIterator each(records);
    while (each.next()) ++part.keys;
    part.records += records;
    status = each.status();
    if (status && !options_.small.admit(part.keys, part.records.size()))
      status = open_writer(bucket);
  }
  buffered_ += part.buffered();
  return status && buffered_ > options_.buffer_bytes ? flush_largest() : status;
}

Result<std::variant<WrittenSegment, RangeRecords>> PassWriter::finish(std::size_t bucket) {
  using Finished = std::variant<WrittenSegment, RangeRecords>;
  check(bucket < parts_.size());
  buffered_ -= parts_[bucket].buffered();
  Part part = std::exchange(parts_[bucket], {});
  if (!part.writer)
    return Finished(RangeRecords{options_.range, std::move(part.records), part.keys});
  Result<WrittenSegment> written = part.writer->finish();
  if (!written) return written.error();
  return Finished(*std::move(written));
}

Status PassWriter::open_writer(std::size_t bucket) {
  Part& part = parts_[bucket];
  part.writer = std::make_unique<SegmentWriter>(open_(bucket));
  return part.writer->add(std::exchange(part.records, {}));
}

// Frees a quarter of the buffer, so that the buckets are sorted seldom.
Status PassWriter::flush_largest() {
  std::vector<std::size_t> buckets(parts_.size());
  std::iota(buckets.begin(), buckets.end(), std::size_t{0});
  std::ranges::stable_sort(buckets, std::ranges::greater(),
                           [this](std::size_t bucket) { return parts_[bucket].buffered(); });
  for (const std::size_t bucket : buckets) {
    if (buffered_ <= options_.buffer_bytes / 4 * 3) break;
    Part& part = parts_[bucket];
    buffered_ -= part.buffered();
    Status status = part.writer ? Status() : open_writer(bucket);
    if (status) status = part.writer->flush();
    buffered_ += part.buffered();
    if (!status) return status;
  }
  return {};
}

}  // namespace ouro::backup
