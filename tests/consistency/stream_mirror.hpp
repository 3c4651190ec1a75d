// Rebuilds a table from its stream, and checks each record against the one before it.
#pragma once

#include "tests/consistency/sdk_client.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <utility>

namespace ouro::consistency {

/// For a table of table_definition() that has had a stream with both images since its creation.
class StreamMirror {
 public:
  StreamMirror(RestClient& client, std::string table) : client_(client), table_(std::move(table)) {}

  /// Reads a page of each shard whose parent is finished. False if nothing was new, or if another
  /// call is running.
  Task<bool> poll(bool healthy);
  /// Once all writes have ended, of which `changes` have changed an item of the table.
  Task<void> verify(std::size_t changes);

 private:
  struct Shard {
    std::string iterator{};
    std::string last{};  // the sequence number of its latest record, or of its parent's
    bool has_records = false;
    bool finished = false;
  };

  Task<bool> poll_shards(bool healthy);
  Task<bool> read_page(Json described, bool healthy);
  Task<bool> send(SdkCall& call, bool healthy);
  void apply(const Json& record, Shard& shard);

  RestClient& client_;
  SdkClient sdk_{client_};
  std::string table_;
  std::string arn_;
  std::map<std::string, Shard> shards_;
  Json items_ = Json::object();  // by name_of_item()
  std::size_t records_ = 0;
  bool polling_ = false;
  bool trimmed_ = false;
};

}  // namespace ouro::consistency
