#include "bench/serve/mongo_session.hpp"

#include <nlohmann/json.hpp>

#include <cstdint>
#include <vector>

namespace ouro::bench {
namespace {

using MongoDocument = nlohmann::ordered_json;

void put_mongo_int32(std::string& out, std::size_t number) {
  for (unsigned shift = 0; shift < 32; shift += 8) out += static_cast<char>(number >> shift);
}

MongoDocument mongo_find(std::uint64_t key) {
  return {{"find", "kv"},        {"filter", {{"_id", client::load_key(key)}}}, {"limit", 1},
          {"singleBatch", true}, {"readConcern", {{"level", "majority"}}},     {"$db", "bench"}};
}

MongoDocument mongo_upsert(const client::Operation& operation, const Form& form) {
  MongoDocument updates = MongoDocument::array();
  for (unsigned i = 0; i < form.batch; ++i) {
    const std::string_view value = next_value(form.size);
    MongoDocument& update = updates.emplace_back();
    update["q"]["_id"] = client::load_key(operation.key + i);
    update["u"]["v"] = MongoDocument::binary(std::vector<std::uint8_t>(value.begin(), value.end()));
    update["upsert"] = true;
  }
  MongoDocument concern{{"w", "majority"}, {"j", true}};
  // Loading waits for both secondaries, so that neither is still synchronizing afterwards.
  if (operation.action == client::Action::insert) concern["w"] = 3;
  return {{"update", "kv"},
          {"updates", std::move(updates)},
          {"writeConcern", std::move(concern)},
          {"$db", "bench"}};
}

}  // namespace

void append_mongo_message(std::string& out, std::string_view command) {
  constexpr std::size_t head_size = 21, op_msg = 2013;
  put_mongo_int32(out, head_size + command.size());
  out.append(8, '\0');  // the ids of the request and of what it responds to
  put_mongo_int32(out, op_msg);
  out.append(5, '\0');  // no flags, and a section of kind 0
  out += command;
}

std::string_view first_mongo_message(std::string_view in) {
  if (in.size() < 4) return {};
  std::size_t size = 0;
  for (std::size_t i = 4; i-- > 0;) size = size << 8 | static_cast<unsigned char>(in[i]);
  if (in.size() < size) return {};
  return in.substr(0, size);
}

void MongoSession::ask(const client::Operation& operation, std::string& out) {
  reads_ = command_.empty() && operation.action == client::Action::read;
  std::string body;
  if (!command_.empty())
    MongoDocument::to_bson(MongoDocument::parse(command_), body);
  else
    MongoDocument::to_bson(reads_ ? mongo_find(operation.key) : mongo_upsert(operation, form_),
                           body);
  append_mongo_message(out, body);
}

// Responses are searched instead of parsed, because the JSON library lacks BSON's timestamps.
client::Session::Taken MongoSession::take(std::string_view in, std::string& /*out*/) {
  const std::string_view response = first_mongo_message(in);
  if (response.empty()) return {};
  std::string value_head{'\5', 'v', '\0'};
  put_mongo_int32(value_head, form_.size);
  const bool ok = reads_ ? response.contains(value_head) : !response.contains("errmsg");
  return {.bytes = response.size(), .answered = true, .ok = ok};
}

}  // namespace ouro::bench
