// Changing a value by hand: edit and resolve. Both keep its content type, metadata and expiry.
#include "api/http/text.hpp"
#include "api/http/value_meta.hpp"
#include "base/shell_operands.hpp"
#include "base/shell_words.hpp"
#include "cli/commands/command_set.hpp"
#include "cli/commands/type_hints.hpp"
#include "cli/exit_code.hpp"
#include "cli/interchange/batch_client.hpp"
#include "cli/interchange/batch_operation.hpp"
#include "cli/interchange/document_edit.hpp"
#include "cli/interchange/export_line.hpp"
#include "cli/process.hpp"
#include "cli/report.hpp"
#include "cli/terminal_text.hpp"
#include "net/os/this_process.hpp"
#include "runtime/header_text.hpp"

#include <fmt/format.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <optional>
#include <set>

namespace ouro::cli {
namespace {

struct EditArguments {
  Reach reach;
  std::string bucket, key;
  std::optional<unsigned> take;
};

/// A text in the user's editor. Its file is removed with the object, unless keep() was called.
class Draft {
 public:
  Draft() = default;
  ~Draft() {
    if (!path_.empty()) std::remove(path_.c_str());
  }
  Draft(const Draft&) = delete;
  Draft& operator=(const Draft&) = delete;

  /// The edited text, or nothing if the editor failed. Editors end the last line; a text that did
  /// not end with a line feed does not get one.
  std::optional<std::string> edit(const std::string& text) {
    std::string name = "/tmp/ouro-edit-XXXXXX";
    const int file = ::mkstemp(name.data());  // readable for this user only
    if (file < 0) return std::nullopt;
    path_ = name;
    const bool written =
        ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
    ::close(file);
    std::string editor = net::environment("VISUAL");
    if (editor.empty()) editor = net::environment("EDITOR");
    if (editor.empty()) editor = "vi";
    if (!written || std::system((editor + " " + path_).c_str()) != 0) return std::nullopt;
    Result<std::string> result = net::read_user_file(path_);
    if (!result) return std::nullopt;
    if (!text.ends_with('\n') && result->ends_with('\n')) result->pop_back();
    return *std::move(result);
  }

  const std::string& path() const { return path_; }
  void keep() { say("your text is saved in " + std::exchange(path_, "")); }

 private:
  std::string path_;
};

/// Reads a key, and writes a value in place of what the read returned.
class KeyRevision {
 public:
  KeyRevision(const Connection& connection, const EditArguments& arguments)
      : arguments_(arguments),
        batches_(client::Client(connection.nodes, connection.credentials),
                 arguments.reach.timeout_ms) {}

  /// Returns an exit code. A key that does not exist has no values.
  int read(bool may_be_absent) {
    std::optional<Json> result =
        batches_.run_one(get_operation(arguments_.bucket, arguments_.key), false);
    if (!result) return batches_.exit_code();
    found_ = *std::move(result);
    const client::Answer answer = answer_of_result(found_);
    if (answer.status == 404 && may_be_absent) return done;
    if (answer.status != 200 && answer.status != 300) return tell_failure(answer, false);
    Result<std::vector<StoredValue>> values = stored_values(found_);
    if (!values) return tell_failure(values.error(), false);
    values_ = *std::move(values);
    return done;
  }

  const std::vector<StoredValue>& values() const { return values_; }
  std::string type() const { return found_.value("type", "value"); }
  std::string modified(std::size_t sibling) const {
    return found_.at("values").at(sibling).value("last_modified", "");
  }

  /// Returns an exit code.
  int write(const StoredValue& value) {
    if (has_expired(value, unix_time_ms())) {
      say_error("the value has expired in the meantime, so nothing was stored", "");
      return conflict;
    }
    // Only strong buckets respond without a context.
    const int code = found_.contains("context") ? write_with_context(value) : write_if_same(value);
    if (code == done) say("stored");
    return code;
  }

  /// Sends a merge patch, and returns an exit code.
  int patch(std::string_view body) {
    const std::optional<Json> result = batches_.run_one(
        patch_operation(arguments_.bucket, arguments_.key, body, std::nullopt), true);
    if (!result) return batches_.exit_code();
    const client::Answer answer = answer_of_result(*result);
    if (!answer.ok()) return tell_failure(answer, true);
    say("stored");
    return done;
  }

 private:
  int write_with_context(const StoredValue& value) {
    const std::string context = found_.at("context"), once = sdk::new_idempotency_key();
    const std::optional<Json> result = batches_.run_one(
        put_operation({arguments_.bucket, arguments_.key, context, once, unix_time_ms()}, value),
        true);
    if (!result) return batches_.exit_code();
    const client::Answer answer = answer_of_result(*result);
    if (!answer.ok()) return tell_failure(answer, true);
    if (result->contains("siblings"))
      say("warning: the key was written concurrently and now has siblings; see ouro resolve");
    return done;
  }

  int write_if_same(const StoredValue& value) {
    sdk::Request request{.method = "PUT",
                         .target = client::key_target(arguments_.bucket, arguments_.key, {}),
                         .body = value.bytes,
                         .idempotency_key = sdk::new_idempotency_key()};
    auto& fields = request.headers;
    if (values_.empty())
      fields.emplace_back("If-None-Match", "*");
    else
      fields.emplace_back("If-Match", '"' + found_.value("etag", "") + '"');
    if (found_.contains("lease")) fields.emplace_back("Ouro-Lease", found_.value("lease", ""));
    if (!value.content_type.empty()) fields.emplace_back("Content-Type", value.content_type);
    if (const std::optional<std::uint64_t> ttl = ttl_to_write(value, unix_time_ms()))
      fields.emplace_back("Ouro-TTL", std::to_string(*ttl));
    for (const api::MetaItem& item : api::read_meta(value.meta))
      fields.emplace_back("Ouro-Meta-" + encode_meta_name(item.name), item.value);
    for (const auto& [name, text] : fields) {
      const auto is_control = [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; };
      if (api::is_meta_name(name) && api::trimmed(text) == text &&
          std::ranges::none_of(text, is_control))
        continue;
      say_error(escaped(name) + " cannot be sent unchanged as a header, so nothing was stored",
                "change this key with ouro export and ouro import");
      return failed;
    }
    const Result<client::Answer> answer = batches_.send(std::move(request));
    if (answer && answer->code == "precondition_failed") {
      say_error("the key was changed while you edited it, so nothing was stored", "edit it again");
      return conflict;
    }
    return answer && answer->ok() ? done : tell_failure(answer, true);
  }

  const EditArguments& arguments_;
  BatchClient batches_;
  Json found_;
  std::vector<StoredValue> values_;
};

/// The user's metadata of all values, where the newest value that has a name supplies it. Stored
/// digests are left out, because they describe the old bytes.
std::string merged_user_meta(const std::vector<StoredValue>& values) {
  std::string meta;
  std::set<std::string_view> newer;
  for (const StoredValue& value : values) {
    const std::vector<api::MetaItem> items = api::read_meta(value.meta);
    for (const api::MetaItem& item : items)
      if (item.is_users() && !newer.contains(item.name)) api::add_meta(meta, item.name, item.value);
    for (const api::MetaItem& item : items) newer.insert(item.name);
  }
  return meta;
}

/// All values as one text, which lives as long as the longest-lived of them.
StoredValue joined_values(const std::vector<StoredValue>& values) {
  if (values.empty()) return {};
  StoredValue joined = values.front();
  joined.meta = merged_user_meta(values);
  for (std::size_t i = 1; i < values.size(); ++i) {
    joined.bytes.append(1, '\n').append(values[i].bytes);
    if (joined.expires_ms && (!values[i].expires_ms || values[i].expires_ms > joined.expires_ms))
      joined.expires_ms = values[i].expires_ms;
  }
  return joined;
}

int report_editor_failure() {
  say_error("the editor failed, so nothing was stored",
            "set VISUAL or EDITOR to use another editor");
  return failed;
}

/// Sends only the changed fields, so that concurrent changes of other fields survive.
int edit_document(KeyRevision& revision, const EditArguments& arguments) {
  const std::string before = revision.values().empty() ? "{}" : revision.values().front().bytes;
  const Result<std::string> shown = indented_document(before);
  if (!shown) return tell_failure(Error{ErrorCode::corruption, shown.error().message}, false);
  Draft draft;
  const std::optional<std::string> after = draft.edit(*shown);
  if (!after) return report_editor_failure();
  const Result<std::string> patch = merge_patch_between(before, *after);
  if (patch && *patch == "{}") {
    say("nothing was changed");
    return done;
  }
  if (!patch) {
    const bool has_null = patch.error().code == ErrorCode::unsupported;
    say_error(patch.error().message + "; nothing was stored",
              (has_null ? "remove the field, or replace the whole document with: "
                        : "correct the text, and replace the whole document with: ") +
                  shell_command(with_operands({"ouro", "put"},
                                              {arguments.bucket, arguments.key, "@" + draft.path()},
                                              {"--ttl", "keep"})));
  }
  const int code = patch ? revision.patch(*patch) : failed;
  if (code != done) draft.keep();
  return code;
}

int edit_and_write(KeyRevision& revision, int code_if_unchanged) {
  StoredValue value = joined_values(revision.values());
  Draft draft;
  std::optional<std::string> after = draft.edit(value.bytes);
  if (!after) return report_editor_failure();
  if (*after == value.bytes) {
    say("nothing was changed");
    return code_if_unchanged;
  }
  value.bytes = *std::move(after);
  const int code = revision.write(value);
  if (code != done) draft.keep();
  return code;
}

int edit(const EditArguments& arguments) {
  const Result<Connection> connection = connect(arguments.reach.nodes, arguments.reach.connection);
  if (!connection) return tell_failure(connection.error(), false);
  KeyRevision revision(*connection, arguments);
  if (const int code = revision.read(true); code != done) return code;
  const std::string type = revision.type();
  if (type == "document") return edit_document(revision, arguments);
  if (type != "value") {
    say_error(fmt::format("a {} cannot be edited", type),
              type_hint(type, arguments.bucket, arguments.key));
    return conflict;
  }
  if (revision.values().size() <= 1) return edit_and_write(revision, done);
  say_error(
      "the key has concurrent values",
      "choose or merge them first: " +
          shell_command(with_operands({"ouro", "resolve"}, {arguments.bucket, arguments.key})));
  return conflict;
}

/// The number of the value to keep; 0 for none, and -1 to merge them.
std::int64_t choose(const EditArguments& arguments, const KeyRevision& revision) {
  const std::vector<StoredValue>& values = revision.values();
  for (std::size_t i = 0; i < values.size(); ++i)
    say_lines(fmt::format("{}  {}  {}\n{}\n", i + 1, revision.modified(i),
                          escaped(values[i].content_type),
                          api::is_utf8(values[i].bytes) ? escaped(values[i].bytes) : "(not text)"));
  if (arguments.take) return *arguments.take;
  if (!is_terminal(standard_input)) return 0;
  prompt(fmt::format("Keep which value? [1-{}, or e to merge them in the editor] ", values.size()));
  char line[16] = "";
  if (std::fgets(line, sizeof line, stdin) == nullptr) return 0;
  return line[0] == 'e' ? -1 : std::max(std::atoi(line), 0);
}

int resolve(const EditArguments& arguments) {
  const Result<Connection> connection = connect(arguments.reach.nodes, arguments.reach.connection);
  if (!connection) return tell_failure(connection.error(), false);
  KeyRevision revision(*connection, arguments);
  if (const int code = revision.read(false); code != done) return code;
  const std::vector<StoredValue>& values = revision.values();
  if (values.size() <= 1) {
    say("the key has one value: there is nothing to resolve");
    return done;
  }
  const std::int64_t choice = choose(arguments, revision);
  if (choice == -1) return edit_and_write(revision, conflict);
  if (choice < 1 || choice > static_cast<std::int64_t>(values.size())) {
    say_error("nothing was changed", fmt::format("--take must be between 1 and {}", values.size()));
    return conflict;
  }
  return revision.write(values[static_cast<std::size_t>(choice) - 1]);
}

void add_name(CLI::App& command, EditArguments& arguments) {
  command.add_option("BUCKET", arguments.bucket)->required();
  command.add_option("KEY", arguments.key)->required();
  add_nodes(command, arguments.reach);
}

}  // namespace

void add_edit(CLI::App& app, Chosen& chosen) {
  const auto arguments = std::make_shared<EditArguments>();
  CLI::App& change =
      add_command(app, "edit", "Edit a value in your editor (VISUAL, EDITOR)",
                  "  ouro edit cities lisbon\n"
                  "Of a document, only the changed fields are sent, as a merge patch.");
  add_name(change, *arguments);
  on_chosen(change, chosen, [arguments] { return edit(*arguments); });
  CLI::App& settle =
      add_command(app, "resolve", "Choose one of a key's concurrent values, or merge them",
                  "  ouro resolve cities lisbon\n  ouro resolve cities lisbon --take 1");
  add_name(settle, *arguments);
  settle.add_option("--take", arguments->take,
                    "Keep the value with this number, without prompting");
  on_chosen(settle, chosen, [arguments] { return resolve(*arguments); });
}

}  // namespace ouro::cli
