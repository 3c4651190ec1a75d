#include "bench/serve/ycsb_sessions.hpp"

#include "base/random.hpp"
#include "bench/serve/mongo_session.hpp"

#include <nlohmann/json.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::bench {
namespace {

using client::Action;
using client::Operation;
using YcsbJson = nlohmann::ordered_json;

constexpr unsigned ycsb_fields = 10;
constexpr std::size_t ycsb_field_bytes = 100;

std::string record_key(std::uint64_t record) { return client::load_key(hashed_record(record)); }

YcsbJson whole_record() {
  YcsbJson record;
  for (unsigned i = 0; i < ycsb_fields; ++i)
    record["field" + std::to_string(i)] = next_value(ycsb_field_bytes);
  return record;
}

YcsbJson one_field() {
  static thread_local SeededRandom random(1);
  YcsbJson patch;
  patch["field" + std::to_string(random.below(ycsb_fields))] = next_value(ycsb_field_bytes);
  return patch;
}

std::size_t occurrences(std::string_view text, std::string_view word) {
  std::size_t count = 0;
  for (std::size_t at = text.find(word); at != text.npos; at = text.find(word, at + 1)) ++count;
  return count;
}

/// Values have no digits, so this finds only the name of the last field.
std::size_t records_in(std::string_view response) { return occurrences(response, "field9"); }

/// Sends a read-modify-write as a read and an unconditional update, as YCSB does.
class RecordSession : public client::Session {
 public:
  void ask(const Operation& operation, std::string& out) final {
    step_ = operation;
    updates_next_ = operation.action == Action::modify;
    if (updates_next_) step_.action = Action::read;
    request(step_, out);
  }

  Taken take(std::string_view in, std::string& out) final {
    Taken taken = parse(step_, in);
    if (taken.answered && taken.ok && updates_next_) {
      taken.answered = false;
      ask({Action::update, step_.key, 0}, out);
    }
    return taken;
  }

 private:
  virtual void request(const Operation& step, std::string& out) const = 0;
  virtual Taken parse(const Operation& step, std::string_view in) const = 0;

  Operation step_;
  bool updates_next_ = false;
};

class OuroRecordSession final : public RecordSession {
 public:
  OuroRecordSession(unsigned batch, bool patches) : batch_(batch), patches_(patches) {}

 private:
  static void append(std::string& out, const std::string& line, const std::string& body = {}) {
    out.append(line).append(" HTTP/1.1\r\nHost: localhost\r\n");
    if (!body.empty())
      out += "Content-Type: application/json\r\nContent-Length: " + std::to_string(body.size()) +
             "\r\n";
    out.append("\r\n").append(body);
  }

  void request(const Operation& step, std::string& out) const override {
    const std::string key = record_key(step.key);
    if (step.action == Action::read) return append(out, "GET /v1/kv/bench/" + key);
    if (step.action == Action::scan)
      return append(
          out, "GET /v1/kv/bench?values=1&start=" + key + "&limit=" + std::to_string(step.length));
    if (step.action == Action::update && patches_)
      return append(out, "PATCH /v1/kv/bench/" + key, one_field().dump());
    if (batch_ == 1) return append(out, "PUT /v1/kv/bench/" + key, whole_record().dump());
    YcsbJson body;
    for (unsigned i = 0; i < batch_; ++i)
      body["ops"].push_back({{"op", "put"},
                             {"bucket", "bench"},
                             {"key", record_key(step.key + i)},
                             {"content_type", "application/json"},
                             {"value", whole_record().dump()}});
    append(out, "POST /v1/batch", body.dump());
  }

  bool is_complete(const Operation& step, std::string_view response) const {
    if (batch_ > 1) return occurrences(response, R"("status":20)") == batch_;
    if (step.action == Action::read) return records_in(response) == 1;
    if (step.action != Action::scan) return true;
    const std::size_t records = records_in(response);
    return records == step.length || (records > 0 && occurrences(response, R"("more":false)") > 0);
  }

  Taken parse(const Operation& step, std::string_view in) const override {
    const client::HttpExtent extent = client::http_extent(in);
    return {.bytes = extent.bytes,
            .answered = extent.bytes > 0,
            .ok = extent.status / 100 == 2 && is_complete(step, in.substr(0, extent.bytes)),
            .status = extent.status,
            .broken = extent.broken || extent.closes};
  }

  unsigned batch_;
  bool patches_;
};

/// Sends the commands of YCSB's own binding for MongoDB.
class MongoRecordSession final : public RecordSession {
 public:
  explicit MongoRecordSession(unsigned batch) : batch_(batch) {}

 private:
  static bool reads(const Operation& step) {
    return step.action == Action::read || step.action == Action::scan;
  }

  static YcsbJson find_command(const Operation& step) {
    YcsbJson command{{"find", "kv"}, {"limit", 1}, {"singleBatch", true}};
    command["readConcern"]["level"] = "majority";
    if (step.action == Action::read) {
      command["filter"]["_id"] = record_key(step.key);
    } else {
      command["filter"]["_id"]["$gte"] = record_key(step.key);
      command["sort"]["_id"] = 1;
      command["limit"] = step.length;  // a first batch holds 101
    }
    return command;
  }

  YcsbJson write_command(const Operation& step) const {
    YcsbJson command;
    if (step.action == Action::insert) {
      command["insert"] = "kv";
      command["ordered"] = batch_ == 1;
      for (unsigned i = 0; i < batch_; ++i)
        command["documents"].emplace_back(whole_record())["_id"] = record_key(step.key + i);
    } else {
      command["update"] = "kv";
      YcsbJson& update = command["updates"].emplace_back();
      update["q"]["_id"] = record_key(step.key);
      update["u"]["$set"] = one_field();
    }
    command["writeConcern"] = {{"w", "majority"}, {"j", true}};
    // Loading waits for both secondaries, so that neither is still synchronizing afterwards.
    if (batch_ > 1) command["writeConcern"]["w"] = 3;
    return command;
  }

  void request(const Operation& step, std::string& out) const override {
    YcsbJson command = reads(step) ? find_command(step) : write_command(step);
    command["$db"] = "bench";
    std::string body;
    YcsbJson::to_bson(command, body);
    append_mongo_message(out, body);
  }

  bool is_written(std::string_view response) const {
    constexpr std::string_view none_matched("\x10n\0\0\0\0\0", 7);  // n: 0, in BSON
    const std::size_t errors = occurrences(response, "errmsg");
    // The load retries batches, so their records may exist.
    if (batch_ > 1) return errors == occurrences(response, "E11000 duplicate key");
    return errors + occurrences(response, none_matched) == 0;
  }

  Taken parse(const Operation& step, std::string_view in) const override {
    const std::string_view response = first_mongo_message(in);
    const bool ok = reads(step) ? records_in(response) > 0 : is_written(response);
    return {.bytes = response.size(), .answered = !response.empty(), .ok = ok};
  }

  unsigned batch_;
};

}  // namespace

std::uint64_t hashed_record(std::uint64_t record) { return split_mix(record); }

std::size_t ycsb_record_bytes() { return whole_record().dump().size(); }

client::SessionMaker ouro_ycsb_sessions(const Form& form) {
  return [batch = form.batch] { return std::make_unique<OuroRecordSession>(batch, true); };
}

client::SessionMaker plain_ycsb_sessions(const Form& form) {
  return [batch = form.batch] { return std::make_unique<OuroRecordSession>(batch, false); };
}

client::SessionMaker mongo_ycsb_sessions(const Form& form) {
  return [batch = form.batch] { return std::make_unique<MongoRecordSession>(batch); };
}

}  // namespace ouro::bench
