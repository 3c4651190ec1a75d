#include "engine/value/value_format.hpp"

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "engine/batch.hpp"

namespace ouro::engine {
namespace {

constexpr std::uint32_t dictionary_flag = std::uint32_t{1} << 31;

}  // namespace

void encode_value_pointer(std::string& out, const ValuePointer& pointer) {
  put_varint(out, pointer.file);
  put_varint(out, pointer.offset);
  put_varint(out, pointer.body_size);
  put_varint(out, pointer.prefix_size);
  out.append(pointer.chunk_sizes).append(pointer.head);
}

std::optional<ValuePointer> decode_value_pointer(std::string_view bytes) {
  Reader reader(bytes);
  ValuePointer pointer;
  pointer.file = reader.varint();
  pointer.offset = reader.varint_up_to(INT64_MAX);
  pointer.body_size = reader.varint_up_to(value_size_max);
  pointer.prefix_size = reader.varint_up_to(value_size_max);
  pointer.chunk_sizes = reader.rest();
  for (std::size_t at = 0; reader.ok() && at < pointer.body_size; at += value_chunk_bytes)
    pointer.stored_size += reader.varint_up_to(value_chunk_bytes + chunk_overhead);
  pointer.head = reader.rest();
  if (!reader.ok() || pointer.stored_size == 0 || pointer.prefix_size > pointer.head.size())
    return std::nullopt;
  pointer.chunk_sizes.remove_suffix(pointer.head.size());
  return pointer;
}

ValuePointer value_pointer(std::string_view bytes) {
  const std::optional<ValuePointer> pointer = decode_value_pointer(bytes);
  check(pointer.has_value());
  return *pointer;
}

void append_value_chunk(std::string& out, ValueChunk chunk, std::uint64_t seed) {
  const std::size_t begin = out.size();
  const std::uint32_t flags =
      (chunk.uses_dictionary ? dictionary_flag : 0u) | (chunk.compressed ? 1u : 0u);
  put_fixed(out, static_cast<std::uint32_t>(chunk.payload.size() * 2) | flags);
  out.append(chunk.payload);
  put_fixed<std::uint64_t>(out, hash64(std::string_view(out).substr(begin), seed));
}

std::size_t stored_chunk_size(std::string_view header) {
  return (load_fixed<std::uint32_t>(header.data()) & ~dictionary_flag) / 2 + chunk_overhead;
}

std::optional<ValueChunk> decode_value_chunk(std::string_view stored, std::uint64_t seed) {
  if (stored.size() < chunk_overhead || stored_chunk_size(stored) != stored.size())
    return std::nullopt;
  const std::string_view covered = stored.substr(0, stored.size() - sizeof(std::uint64_t));
  if (load_fixed<std::uint64_t>(covered.data() + covered.size()) != hash64(covered, seed))
    return std::nullopt;
  const auto header = load_fixed<std::uint32_t>(stored.data());
  return ValueChunk{covered.substr(chunk_header_size), (header & 1) != 0,
                    (header & dictionary_flag) != 0};
}

}  // namespace ouro::engine
