#include "cli/commands/delete_prefix.hpp"

#include "base/check.hpp"
#include "cli/commands/scans.hpp"
#include "cli/exit_code.hpp"
#include "cli/interchange/batch_client.hpp"
#include "cli/interchange/record.hpp"
#include "cli/plural.hpp"
#include "cli/progress.hpp"
#include "cli/report.hpp"

#include <optional>
#include <utility>
#include <vector>

namespace ouro::cli {
namespace {

class KeyDeleter {
 public:
  KeyDeleter(const KeyCommand& command, const client::Client& client)
      : command_(command), batches_(client, command.reach.timeout_ms) {}

  /// Takes an item of a listing. Both return false after reporting a failure.
  bool add(const Json& item) {
    const char* const field = item.contains("key") ? "key" : "key_base64";
    queued_.push_back(Json{{"bucket", command_.bucket}, {field, item.at(field)}});
    return queued_.size() < client_batch_operations || flush();
  }

  bool flush() {
    std::vector<Json> needing_context;
    if (!remove(std::exchange(queued_, {}), &needing_context)) return false;
    const std::optional<std::vector<Json>> reads = run("get", needing_context);
    if (!reads) return false;
    for (std::size_t i = 0; i < reads->size(); ++i) {
      if (!(*reads)[i].contains("context")) return fail(needing_context[i], (*reads)[i]);
      needing_context[i]["context"] = (*reads)[i].at("context");
    }
    return remove(needing_context, nullptr);
  }

  std::uint64_t deleted() const { return deleted_; }
  std::uint64_t may_return() const { return may_return_; }
  int exit_code() const { return exit_code_; }

 private:
  std::optional<std::vector<Json>> run(const std::string& op, const std::vector<Json>& keys) {
    const bool writes = op == "delete";
    std::vector<std::string> operations;
    operations.reserve(keys.size());
    for (Json operation : keys) {
      operation["op"] = op;
      if (writes && command_.w) operation["w"] = *command_.w;
      if (!command_.consistency.empty()) operation["consistency"] = command_.consistency;
      if (!command_.scope.empty()) operation["scope"] = command_.scope;
      operations.push_back(operation.dump());
    }
    std::optional<std::vector<Json>> results = batches_.run(operations, writes);
    if (!results) exit_code_ = batches_.exit_code();
    return results;
  }

  /// Keys that the bucket deletes only with a context go to `needing_context`, unless it is null.
  bool remove(const std::vector<Json>& keys, std::vector<Json>* needing_context) {
    const std::optional<std::vector<Json>> results = run("delete", keys);
    if (!results) return false;
    for (std::size_t i = 0; i < keys.size(); ++i) {
      const client::Answer answer = answer_of_result((*results)[i]);
      if ((*results)[i].contains("may_return")) ++may_return_;
      if (answer.ok())
        ++deleted_;
      else if (answer.code == "context_required" && needing_context != nullptr)
        needing_context->push_back(keys[i]);
      else if (answer.status != 404 && exit_code_ == done)
        fail(keys[i], (*results)[i]);
    }
    progress_.set(deleted_);
    return exit_code_ == done;
  }

  bool fail(const Json& key, const Json& result) {
    exit_code_ =
        tell_failure(answer_of_result(result), true, "", "key " + quoted_excerpt(listed_key(key)));
    return false;
  }

  const KeyCommand& command_;
  BatchClient batches_;
  Progress progress_{"deleting keys", 0};
  std::vector<Json> queued_;
  std::uint64_t deleted_ = 0;
  std::uint64_t may_return_ = 0;
  int exit_code_ = done;
};

}  // namespace

int delete_prefix(const KeyCommand& command) {
  const Result<client::Client> client = client_for(command.reach);
  if (!client) return tell_failure(client.error(), false);
  ScanArguments scan;
  scan.reach = command.reach;
  scan.bucket = command.bucket;
  scan.prefix = command.prefix.value_or("");
  scan.scope = command.scope;
  scan.consistency = command.consistency;
  scan.offers_partial = false;
  check(!scan.prefix.empty());
  std::uint64_t deleted = 0;
  std::uint64_t may_return = 0;
  std::string missed;
  int code = done;
  {
    KeyDeleter deleter(command, *client);
    const auto add = [&deleter](const Json& item) { return deleter.add(item); };
    code = for_each_key(scan, false, add, nullptr, &missed);
    if (code == done) deleter.flush();
    if (deleter.exit_code() != done) code = deleter.exit_code();
    deleted = deleter.deleted();
    may_return = deleter.may_return();
  }
  Json summary{{"deleted", deleted}, {"complete", code == done && missed.empty()}};
  if (!missed.empty()) summary["missed"] = missed;
  if (may_return > 0) summary["may_return"] = may_return;
  if (may_return > 0 && !command.reach.json)
    say("warning: " + with_noun(may_return, "delete") +
        " did not hear from enough nodes, so values can return; repeat the command "
        "with --consistency strict once they are back and have caught up");
  if (command.reach.json)
    print_text(summary.dump() + "\n");
  else if (code == done)
    say("deleted " + with_noun(deleted, "key"));
  else
    say("stopped after " + with_noun(deleted, "key") + "; repeat the command to delete the rest");
  // That code promises that nothing was changed.
  return code == unavailable && deleted > 0 ? indeterminate : code;
}

}  // namespace ouro::cli
