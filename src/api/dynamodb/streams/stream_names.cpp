#include "api/dynamodb/streams/stream_names.hpp"

#include "api/dynamodb/parameters.hpp"
#include "base/base64.hpp"
#include "base/fields.hpp"
#include "base/text.hpp"
#include "cluster/state/strong_bucket.hpp"
#include "runtime/time_text.hpp"

#include <fmt/core.h>

#include <algorithm>
#include <array>

namespace ouro::api::ddb {
namespace {

constexpr std::array<std::string_view, 4> stream_view_names{"KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE",
                                                            "NEW_AND_OLD_IMAGES"};

bool is_possible_shard(StreamShard shard) {
  return shard.depth <= cluster::depth_for(cluster::shards_max) && shard.number >> shard.depth == 0;
}

}  // namespace

void fields(auto& io, ShardIterator& v) {
  io(format_byte(1), v.table, fixed_width(v.stream), v.shard.number, v.shard.depth, v.issued);
  if (!io.trailing(v.from.has_value())) return;
  if (io.decoding) v.from.emplace();
  io(v.from->position, v.from->index);
}

std::string_view stream_view_name(cluster::StreamView view) {
  return stream_view_names.at(static_cast<std::size_t>(view));
}

std::optional<cluster::StreamView> stream_view_named(std::string_view name) {
  const auto* const found = std::ranges::find(stream_view_names, name);
  if (found == stream_view_names.end()) return std::nullopt;
  return static_cast<cluster::StreamView>(found - stream_view_names.begin());
}

std::string stream_label(std::uint64_t created_ms) {
  std::string label = rfc3339(created_ms * 1000);
  label.pop_back();  // the Z
  return label;
}

std::string stream_arn(std::string_view bucket, std::string_view table, std::uint64_t created_ms) {
  return table_arn(bucket, table) + "/stream/" + stream_label(created_ms);
}

std::string shard_id_text(const StreamShardId& id) {
  return fmt::format("shardId-{:020}-{:04x}{:04x}", id.created_ms, id.shard.number, id.shard.depth);
}

std::optional<StreamShardId> parse_shard_id(std::string_view text) {
  if (text.size() != shard_id_text({}).size()) return std::nullopt;
  const unsigned both = parse_integer<unsigned>(text.substr(text.size() - 8), 16).value_or(0);
  const StreamShardId id{{both >> 16, both & 0xffff},
                         parse_integer<std::uint64_t>(text.substr(8, 20)).value_or(0)};
  if (!is_possible_shard(id.shard) || shard_id_text(id) != text) return std::nullopt;
  return id;
}

std::string sequence_number(const cluster::TableStream& stream, StreamShard shard,
                            strong::StreamPosition next) {
  return fmt::format("1{:07}{}{:03}{:020}{:05}", stream.era, shard.depth, shard.number,
                     next.position, next.index);
}

std::optional<strong::StreamPosition> parse_sequence_number(const cluster::TableStream& stream,
                                                            StreamShard shard,
                                                            std::string_view text) {
  constexpr std::size_t position_digits = 20, index_digits = 5;
  if (text.size() < position_digits + index_digits) return std::nullopt;
  const std::string_view tail = text.substr(text.size() - position_digits - index_digits);
  const strong::StreamPosition next{
      parse_integer<std::uint64_t>(tail.substr(0, position_digits)).value_or(0),
      parse_integer<std::uint32_t>(tail.substr(position_digits)).value_or(0)};
  if (sequence_number(stream, shard, next) != text) return std::nullopt;
  return next;
}

std::string resuming_number(const cluster::TableStream& stream, StreamShard shard,
                            strong::StreamPosition next) {
  if (next.index > 0) ++next.index;
  return sequence_number(stream, shard, next);
}

std::string shard_iterator_text(const ShardIterator& iterator) {
  return encode_base64(encode_fields(iterator), Base64::url);
}

std::optional<ShardIterator> parse_shard_iterator(std::string_view text) {
  const Result<std::string> bytes = decode_base64(text, Base64::url);
  ShardIterator iterator;
  if (!bytes || !decode_fields<Syntax::canonical>(std::string_view(*bytes), iterator) ||
      !cluster::is_table_name(iterator.table) || !is_possible_shard(iterator.shard))
    return std::nullopt;
  return iterator;
}

}  // namespace ouro::api::ddb
