// MongoDB's wire protocol (OP_MSG), as far as the benchmark needs it.
#pragma once

#include "bench/serve/sessions.hpp"
#include "client/load/session.hpp"

#include <string>
#include <string_view>
#include <utility>

namespace ouro::bench {

/// Appends the message that carries a command in BSON.
void append_mongo_message(std::string& out, std::string_view command);
/// The message that `in` begins with; empty if it is incomplete.
std::string_view first_mongo_message(std::string_view in);

/// Finds and upserts by `_id`. Reads and writes have the concern `majority`, and writes are
/// journaled.
class MongoSession final : public client::Session {
 public:
  /// With `command`, which is JSON, every operation runs that instead.
  explicit MongoSession(Form form, std::string command = {})
      : form_(std::move(form)), command_(std::move(command)) {}
  void ask(const client::Operation& operation, std::string& out) override;
  Taken take(std::string_view in, std::string& out) override;

 private:
  Form form_;
  std::string command_;
  bool reads_ = false;
};

}  // namespace ouro::bench
