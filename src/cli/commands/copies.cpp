// `ouro export` and `ouro import`: buckets as lines of JSON.
#include "cli/commands/copies.hpp"

#include "cli/commands/scans.hpp"
#include "cli/exit_code.hpp"
#include "cli/process.hpp"
#include "cli/progress.hpp"
#include "cli/report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <fstream>
#include <iostream>
#include <utility>

namespace ouro::cli {
namespace {

constexpr int tries_max = 5;
constexpr std::chrono::milliseconds try_again{200};
constexpr std::size_t batch_operations_max = 100, batch_bytes_max = std::size_t{1} << 20;

struct CopyArguments : ScanArguments {
  std::string file = "-";
  bool dry_run = false;
};

/// Operations on their way to a node, so many at once.
class Batch {
 public:
  Batch(const Reach& reach, client::Client& client) : reach_(reach), client_(client) {}

  void add(Json operation, std::size_t bytes) {
    operations_.push_back(std::move(operation));
    bytes_ += bytes;
  }
  bool full() const {
    return operations_.size() >= batch_operations_max || bytes_ >= batch_bytes_max;
  }
  std::size_t size() const { return operations_.size(); }
  void clear() {
    operations_ = Json::array();
    bytes_ = 0;
  }

  /// The results in order; nothing, and `code` says why, if there are none. Empties the batch.
  std::optional<Json> send(bool writes) {
    sent_ = std::move(operations_);
    clear();
    const Request request = Request::post("/v1/batch", {{"ops", sent_}});
    const Result<client::Answer> answer = ask(client_, reach_, request);
    if (!answer || !answer->ok()) {
      code = tell_failure(answer, writes);
      return std::nullopt;
    }
    return Json::parse(answer->body, nullptr, false).value("results", Json::array());
  }

  /// The operations that were sent last.
  const Json& sent() const { return sent_; }

  int code = done;

 private:
  const Reach& reach_;
  client::Client& client_;
  Json operations_ = Json::array(), sent_;
  std::size_t bytes_ = 0;
};

/// Fetches the keys of a list with all that is kept with their values, and writes them.
class Exporter {
 public:
  Exporter(const CopyArguments& arguments, client::Client& client, std::FILE* file)
      : arguments_(arguments),
        file_(file),
        batch_(arguments.reach, client),
        progress_("exporting keys of " + arguments.bucket, 0) {}

  bool add(const Json& item) {
    Json operation{{"op", "get"}, {"bucket", arguments_.bucket}};
    for (const char* const name : {"key", "key_base64"})
      if (item.contains(name)) operation[name] = item.at(name);
    keys_.push_back({operation});
    keys_.back().line.erase("op");
    if (arguments_.partial) operation["r"] = 1;  // what there is
    batch_.add(std::move(operation), item.value("size", std::size_t{0}));
    return !batch_.full() || send();
  }

  /// Fetches what is left.
  bool finish() {
    while (batch_.size() > 0)
      if (!send()) return false;
    return true;
  }

  int code() const { return batch_.code; }
  std::uint64_t written = 0, contested = 0;

 private:
  struct Key {
    Json line;      // as it begins
    int tries = 0;  // without an answer, but for want of room
  };

  /// What a node had no time for, or no room in its answer, comes into the next batch.
  bool send() {
    const std::optional<Json> results = batch_.send(false);
    if (!results) return false;
    std::vector<Key> keys = std::exchange(keys_, {});
    int tries = 0;
    for (std::size_t i = 0; i < keys.size() && i < results->size(); ++i) {
      Key& key = keys[i];
      const Json& result = (*results)[i];
      if (result.value("code", "") != "batch_full") ++key.tries;
      if (key.tries < tries_max && result.value("retryable", false)) {
        tries = std::max(tries, key.tries);
        batch_.add(batch_.sent().at(i), 0);
        keys_.push_back(std::move(key));
      } else if (!write(std::move(key.line), result)) {
        return false;
      }
    }
    if (tries > 0) pause_for(try_again * tries);
    progress_.set(written);
    return true;
  }

  bool write(Json line, const Json& result) {
    const unsigned status = result.value("status", 500u);
    if (status == 404) return true;  // deleted since it was listed
    const bool several = status == 300;
    if (status != 200 && !several) {
      say_error("a key could not be read: " + result.value("detail", result.value("code", "?")),
                "the export is incomplete: run it again");
      batch_.code = unavailable;
      return false;
    }
    contested += several ? 1 : 0;
    line.update(exported_value(several ? result.at("values").at(0) : result));
    ++written;
    const std::string text = line.dump() + "\n";
    return std::fwrite(text.data(), 1, text.size(), file_) == text.size();
  }

  const CopyArguments& arguments_;
  std::FILE* file_;
  Batch batch_;
  std::vector<Key> keys_;  // of the batch
  Progress progress_;
};

int export_bucket(const CopyArguments& arguments) {
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  std::FILE* const file = arguments.file == "-" ? stdout : std::fopen(arguments.file.c_str(), "wb");
  if (file == nullptr) {
    say_error("cannot write " + arguments.file, "");
    return failed;
  }
  Exporter exporter(arguments, *client, file);
  int code = for_each_key(arguments, false, [&](const Json& item) { return exporter.add(item); });
  if (code == done && !exporter.finish()) code = failed;
  if (exporter.code() != done) code = exporter.code();
  const bool written = std::fflush(file) == 0 && (file == stdout || std::fclose(file) == 0);
  if (!written) say_error("cannot write to " + arguments.file, "is the disk full?");
  if (!written) code = failed;
  if (exporter.contested > 0)
    say(fmt::format("keys with concurrent values: {}; only the newest value of each was exported",
                    exporter.contested));
  if (code == done)
    say(fmt::format("exported {} key{}", exporter.written, exporter.written == 1 ? "" : "s"));
  return code;
}

/// What an import has done so far.
struct Imported {
  std::uint64_t stored = 0, refused = 0, expired = 0;
};

/// What a busy node refused is brought again a few times; the rest counts as refused.
bool store(Batch& batch, const CopyArguments& arguments, Imported& count) {
  if (arguments.dry_run) {
    count.stored += batch.size();
    batch.clear();
    return true;
  }
  for (int tries = 0; batch.size() > 0; ++tries) {
    if (tries > 0) pause_for(try_again * tries);
    const std::optional<Json> results = batch.send(true);
    if (!results) return false;
    for (std::size_t i = 0; i < results->size(); ++i) {
      const Json& result = (*results)[i];
      if (result.value("status", 500) < 300)
        ++count.stored;
      else if (tries < tries_max && result.value("retryable", false))
        batch.add(batch.sent().at(i), 0);
      else if (count.refused++ == 0)
        say_error(
            "a key was rejected: " + result.value("detail", result.value("code", "no reason")), "");
    }
  }
  return true;
}

int import_keys(const CopyArguments& arguments) {
  Result<client::Client> client = client_for(arguments.reach);
  if (!client) return tell_failure(client.error(), false);
  std::ifstream file;
  if (arguments.file != "-") file.open(arguments.file, std::ios::binary);
  std::istream& in = arguments.file == "-" ? std::cin : file;
  if (!in) {
    say_error("cannot read " + arguments.file, "");
    return failed;
  }
  Batch batch(arguments.reach, *client);
  Imported count;
  Progress progress("importing keys", 0);
  std::uint64_t number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    if (line.empty()) continue;
    const ImportedLine read = imported_line(line, arguments.bucket, std::time(nullptr));
    if (read.kind == ImportedLine::Kind::none) {
      say_error(fmt::format("line {}: not a valid export record", number),
                "expected {\"bucket\":..,\"key\":..,\"value\":..}; \"bucket\" is optional with "
                "--bucket. Later lines were not read");
      store(batch, arguments, count);
      return failed;
    }
    if (read.kind == ImportedLine::Kind::expired) {
      ++count.expired;
      continue;
    }
    batch.add(read.operation, line.size());
    if (batch.full() && !store(batch, arguments, count)) return batch.code;
    progress.set(count.stored);
  }
  if (!store(batch, arguments, count)) return batch.code;
  std::string told = fmt::format("{} {} key{}", arguments.dry_run ? "would import" : "imported",
                                 count.stored, count.stored == 1 ? "" : "s");
  if (count.expired > 0) told += fmt::format(", {} skipped as expired", count.expired);
  if (count.refused > 0) told += fmt::format(", {} were refused", count.refused);
  say(told);
  return count.refused == 0 ? done : failed;
}

/// Seconds since 1970 of "2026-01-02T03:04:05...".
std::optional<std::time_t> seconds_of(const std::string& text) {
  std::tm parts{};
  if (strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts) == nullptr) return std::nullopt;
  return timegm(&parts);
}

}  // namespace

Json exported_value(const Json& answer) {
  Json line = Json::object();
  for (const char* const name : {"value", "value_base64", "content_type", "expires", "meta"})
    if (answer.contains(name)) line[name] = answer.at(name);
  return line;
}

ImportedLine imported_line(const std::string& line, const std::string& bucket, std::time_t now) {
  using Kind = ImportedLine::Kind;
  const Json item = Json::parse(line, nullptr, false);
  if (!item.is_object() || !(item.contains("key") || item.contains("key_base64"))) return {};
  if (!item.contains("value") && !item.contains("value_base64")) return {};
  const std::string into = bucket.empty() ? item.value("bucket", "") : bucket;
  if (into.empty()) return {};
  Json operation{{"op", "put"}, {"bucket", into}};
  for (const char* const name :
       {"key", "key_base64", "value", "value_base64", "content_type", "meta", "ttl"})
    if (item.contains(name)) operation[name] = item.at(name);
  if (item.contains("expires")) {
    const auto expires = seconds_of(item.value("expires", ""));
    if (!expires) return {};
    if (*expires <= now) return {Kind::expired, {}};
    operation["ttl"] = *expires - now;
  }
  return {Kind::stored, std::move(operation)};
}

void add_copies(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<CopyArguments>();
  CLI::App& out = add_command(app, "export", "Export a bucket as newline-delimited JSON",
                              "  ouro export cities --file cities.ndjson");
  add_range(out, *arguments);
  out.add_option("--file", arguments->file, "Output file; - for standard output")
      ->capture_default_str();
  add_nodes(out, arguments->reach);
  on_chosen(out, chosen, [arguments] { return export_bucket(*arguments); });

  CLI::App& in =
      add_command(app, "import", "Import keys from newline-delimited JSON, as written by export",
                  "  ouro import cities.ndjson\n  ouro import cities.ndjson --bucket towns");
  in.add_option("FILE", arguments->file, "Input file; - for standard input")->required();
  in.add_option("--bucket", arguments->bucket,
                "Import into this bucket instead of the one named in each line");
  in.add_flag("--dry-run", arguments->dry_run, "Validate the file without importing it");
  add_nodes(in, arguments->reach);
  on_chosen(in, chosen, [arguments] { return import_keys(*arguments); });
}

}  // namespace ouro::cli
