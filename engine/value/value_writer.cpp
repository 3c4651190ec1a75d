#include "engine/value/value_writer.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "engine/common/file_names.hpp"
#include "engine/table/table_format.hpp"

#include <lz4.h>
#include <memory>
#include <utility>

namespace ouro::engine {
namespace {

/// Reused, because a new stream clears a table of 16 KiB for each value.
LZ4_stream_t* value_stream() {
  thread_local const std::unique_ptr<LZ4_stream_t, decltype(&LZ4_freeStream)> stream(
      LZ4_createStream(), LZ4_freeStream);
  check(stream != nullptr);
  return stream.get();
}

}  // namespace

ValueWriter::~ValueWriter() {
  file_.reset();
  // What cannot be removed now is removed by the next open.
  for (const std::string& path : paths_) static_cast<void>(store_.files.remove(path));
}

Result<std::string_view> ValueWriter::add(std::string_view value, const ValueSplit& split) {
  check(split.prefix_size < value.size());
  ValuePointer pointer{.body_size = value.size() - split.prefix_size,
                       .prefix_size = split.prefix_size};
  if (Status placed = place(pointer); !placed) return placed.error();
  chunk_sizes_.clear();
  for (std::size_t at = split.prefix_size; at < value.size(); at += value_chunk_bytes) {
    const ValueChunk chunk = compress(value.substr(at, value_chunk_bytes));
    put_varint(chunk_sizes_, chunk.payload.size() + chunk_overhead);
    if (Status written = append(chunk); !written) return written.error();
  }
  pointer.chunk_sizes = chunk_sizes_;
  pointer_.clear();
  encode_value_pointer(pointer_, pointer);
  return std::string_view(
      pointer_.append(split.summary).append(value.substr(0, split.prefix_size)));
}

Result<std::string_view> ValueWriter::relocate(ValuePointer pointer) {
  const auto stored = source_.read_stored(pointer);
  if (!stored) return stored.error();
  const std::uint64_t origin = pointer.offset;
  if (Status placed = place(pointer); !placed) return placed.error();
  std::size_t at = 0;
  for (Reader sizes(pointer.chunk_sizes); !sizes.rest().empty();) {
    const std::size_t size = sizes.varint();
    const Result<ValueChunk> chunk =
        stored->file->open_chunk(stored->chunks.substr(at, size), origin + at);
    if (!chunk) return chunk.error();
    if (Status written = append(*chunk); !written) return written.error();
    at += size;
  }
  pointer_.clear();
  encode_value_pointer(pointer_, pointer);
  return std::string_view(pointer_);
}

Status ValueWriter::place(ValuePointer& pointer) {
  if (file_ && offset() >= store_.options.table_file_bytes)
    if (Status finished = finish_file(); !finished) return finished;
  if (!file_) {
    // Earlier work of this thread must not change the output of a simulated run.
    LZ4_initStream(value_stream(), sizeof(LZ4_stream_t));
    number_ = store_.next_number();
    seed_ = table_seed(store_.database_id, number_);
    paths_.push_back(value_path(store_.directory, number_));
    auto created = store_.files.create_new(paths_.back());
    if (name_was_taken(created)) paths_.pop_back();
    if (!created) return created.error();
    file_ = std::move(*created);
    buffer_ = encode(TableHeader{value_format_version, number_, store_.database_id});
  }
  pointer.file = number_;
  pointer.offset = offset();
  return {};
}

ValueChunk ValueWriter::compress(std::string_view raw) {
  if (!store_.options.compress) return {raw};
  // LZ4 gives up if it cannot save an eighth.
  compressed_.resize(raw.size() - raw.size() / 8);
  LZ4_stream_t* const stream = value_stream();
  LZ4_resetStream_fast(stream);
  const int size = LZ4_compress_fast_continue(stream, raw.data(), compressed_.data(),
                                              static_cast<int>(raw.size()),
                                              static_cast<int>(compressed_.size()), 1);
  if (size <= 0) return {raw};
  return {{compressed_.data(), static_cast<std::size_t>(size)}, true};
}

Status ValueWriter::append(ValueChunk chunk) {
  append_value_chunk(buffer_, chunk, seed_ ^ offset());
  return buffer_.size() < value_chunk_bytes ? Status() : write_buffer();
}

Status ValueWriter::write_buffer() {
  Status written = file_->append(buffer_);
  bytes_written_ += buffer_.size();
  buffer_.clear();
  return written;
}

Status ValueWriter::finish_file() {
  if (!file_) return {};
  append_value_chunk(buffer_, {}, seed_ ^ offset());
  Status written = write_buffer();
  if (written) written = file_->sync();
  file_.reset();
  return written;
}

}  // namespace ouro::engine
