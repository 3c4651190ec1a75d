#include "engine/value/value_compressor.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"

#include <lz4.h>
#include <algorithm>

namespace ouro::engine {
namespace {

/// The most that one body adds to a dictionary.
constexpr std::size_t sampled_bytes_max = 4 << 10;
/// In sizes of the dictionary. Failed trials then add about 1% to the work.
constexpr std::size_t pause_after_trial = 128;
/// Makes up for the time that a dictionary costs, with 2% more output.
constexpr int dictionary_acceleration = 2;

}  // namespace

struct ValueCompressor::Streams {
  LZ4_stream_t working;  // reused, because a new stream clears a table of 16 KiB
  LZ4_stream_t loaded;   // with the dictionary
};

ValueCompressor::ValueCompressor(std::size_t dictionary_bytes)
    : dictionary_bytes_(dictionary_bytes), streams_(std::make_unique<Streams>()) {
  check(dictionary_bytes <= dictionary_bytes_max);
  LZ4_initStream(&streams_->working, sizeof(LZ4_stream_t));
  LZ4_initStream(&streams_->loaded, sizeof(LZ4_stream_t));
}

ValueCompressor::~ValueCompressor() = default;

std::string_view ValueCompressor::compress_at(std::size_t begin, std::string_view raw,
                                              int acceleration) {
  const std::size_t limit = raw.size() - raw.size() / 8;
  if (begin >= limit) return {};
  output_.resize(limit);
  const int size = LZ4_compress_fast_continue(&streams_->working, raw.data(),
                                              output_.data() + begin, static_cast<int>(raw.size()),
                                              static_cast<int>(limit - begin), acceleration);
  if (size <= 0) return {};
  return {output_.data(), begin + static_cast<std::size_t>(size)};
}

ValueChunk ValueCompressor::compress(std::string_view raw) {
  LZ4_resetStream_fast(&streams_->working);
  const std::string_view payload = compress_at(0, raw, 1);
  return payload.empty() ? ValueChunk{raw} : ValueChunk{payload, true};
}

ValueChunk ValueCompressor::compress_with_dictionary(std::string_view body) {
  // Shared builds of LZ4 1.9 do not export LZ4_attach_dictionary().
  streams_->working = streams_->loaded;
  output_.clear();
  put_varint(output_, dictionary_offset_);
  const std::string_view payload = compress_at(output_.size(), body, dictionary_acceleration);
  if (payload.empty()) return {body};
  return {.payload = payload, .compressed = true, .uses_dictionary = true};
}

bool ValueCompressor::wants(std::size_t body_size) {
  if (dictionary_bytes_ == 0 || body_size > small_body_max) return false;
  pause_bytes_ -= std::min(pause_bytes_, body_size);
  return pause_bytes_ == 0;
}

ValueChunk ValueCompressor::compress_small(std::string_view body) {
  if (stage_ == Stage::in_use) return compress_with_dictionary(body);
  if (stage_ == Stage::sampling) {
    sample(body);
    return compress(body);
  }
  trial_.raw += body.size();
  trial_.with += compress_with_dictionary(body).payload.size();
  const ValueChunk chunk = compress(body);
  trial_.without += chunk.payload.size();
  if (trial_.raw >= dictionary_bytes_) judge_trial();
  return chunk;
}

void ValueCompressor::sample(std::string_view body) {
  dictionary_ +=
      body.substr(0, std::min(sampled_bytes_max, dictionary_bytes_ - dictionary_.size()));
  if (dictionary_.size() < dictionary_bytes_) return;
  LZ4_loadDict(&streams_->loaded, dictionary_.data(), static_cast<int>(dictionary_.size()));
  stored_ = compress(dictionary_).payload;
  trial_ = {};
  stage_ = Stage::trial;
}

void ValueCompressor::judge_trial() {
  const std::size_t saved = trial_.without - std::min(trial_.with, trial_.without);
  // Bodies that shrink to almost nothing by themselves are not worth a dictionary either.
  if (saved < std::max(trial_.without / 8, trial_.raw / 32)) {
    dictionary_.clear();
    pause_bytes_ = pause_after_trial * dictionary_bytes_;
    stage_ = Stage::sampling;
  } else if (saved >= stored_.size()) {
    stage_ = Stage::due;
  }
}

void ValueCompressor::use_dictionary(std::uint64_t offset) {
  check(dictionary_is_due());
  dictionary_offset_ = offset;
  stage_ = Stage::in_use;
}

}  // namespace ouro::engine
