#include "cli/tables/checkpoint.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>

namespace ouro::cli {
namespace {

constexpr int checkpoint_format = 1;

}  // namespace

Status TriggerCheckpoint::add_shards(const std::vector<ListedShard>& listed) {
  for (const ListedShard& shard : listed) {
    if (shards.contains(shard.id) || shard.parent.empty() || shards.contains(shard.parent))
      continue;
    if (std::ranges::find(listed, shard.parent, &ListedShard::id) == listed.end())
      return Error{ErrorCode::not_found, shard.parent + " expired before it was delivered"};
  }
  for (const ListedShard& shard : listed)
    shards.try_emplace(shard.id, Shard{shard.parent, shard.first_sequence_number});
  return {};
}

std::vector<std::string> TriggerCheckpoint::readable_shards() const {
  std::vector<std::string> readable;
  for (const auto& [id, shard] : shards) {
    const auto parent = shards.find(shard.parent);
    if (!shard.finished && (parent == shards.end() || parent->second.finished))
      readable.push_back(id);
  }
  return readable;
}

std::string TriggerCheckpoint::encode() const {
  nlohmann::json rows = nlohmann::json::object();
  for (const auto& [id, shard] : shards)
    rows[id] = {{"parent", shard.parent}, {"next", shard.next}, {"finished", shard.finished}};
  return nlohmann::json{{"format", checkpoint_format}, {"stream", stream}, {"shards", rows}}.dump();
}

Result<TriggerCheckpoint> TriggerCheckpoint::decode(std::string_view text) try {
  const nlohmann::json document = nlohmann::json::parse(text);
  if (document.at("format") != checkpoint_format)
    return Error{ErrorCode::unsupported, "the checkpoint was written by a newer release"};
  TriggerCheckpoint checkpoint{document.at("stream").get<std::string>()};
  for (const auto& row : document.at("shards").items())
    checkpoint.shards[row.key()] = {row.value().at("parent").get<std::string>(),
                                    row.value().at("next").get<std::string>(),
                                    row.value().at("finished").get<bool>()};
  return checkpoint;
} catch (const nlohmann::json::exception&) {
  return Error{ErrorCode::corruption, "the trigger's key holds something other than a checkpoint"};
}

}  // namespace ouro::cli
