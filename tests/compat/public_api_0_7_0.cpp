// A program written against what Ouro 0.7.0 adds to the installed headers. It must keep compiling,
// linking and passing without edits: a change that breaks it breaks users' programs too.
//
//   public_api_0_7_0 NODE SECURITY_DIR EMPTY_DIR
//
// Designated initializers fix the names and the order of fields.
#include <ouro/client.hpp>
#include <ouro/engine.hpp>

#include <array>
#include <atomic>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace public_api_0_7_0 {

using namespace ouro;
using namespace std::chrono_literals;

void expect(bool holds, int line = __builtin_LINE()) {
  if (!holds) throw std::runtime_error("line " + std::to_string(line));
}

template <class T>
T value_of(Result<T> result) {
  if (!result) throw std::runtime_error(to_string(result.error()));
  return std::move(*result);
}

/// A node warns of a scan of a bucket that has neither keys nor properties, but not of every one.
void use_warnings(const std::string& node, const std::string& security) {
  std::atomic<int> warnings = 0;
  sdk::ClientOptions options{.nodes = node,
                             .ca_file = security + "/ca.crt",
                             .attempt_timeout = 30s,
                             .token_file = security + "/admin.token"};
  options.log = [&warnings](sdk::LogLevel level, std::string_view message) {
    // NOLINTNEXTLINE(readability-container-contains): the released program is C++20
    if (level == sdk::LogLevel::warning && message.find("cpp7-unused") != std::string_view::npos)
      ++warnings;
  };
  const sdk::Client client = sdk::Client::open(options).value().with_timeout(120s);
  const auto scan = [&client] { expect(!client.bucket("cpp7-unused").scan().next().value()); };
  for (int i = 0; warnings == 0 && i < 100'000; ++i) scan();
  scan();
  expect(warnings == 1);
}

class SchedulingLane : public Lane {
 public:
  void post(Job job) override { job(); }
  void post_continuation(Job job) override { Lane::post_continuation(std::move(job)); }
  std::chrono::nanoseconds expected_wait() const override { return Lane::expected_wait() + 1ms; }
  Lane& long_jobs() override { return Lane::long_jobs(); }
};

void use_lanes() {
  SchedulingLane scheduling;
  Lane& lane = scheduling;
  bool has_run = false;
  lane.long_jobs().post_continuation([&has_run] { has_run = true; });
  expect(has_run && lane.expected_wait() == 1ms);
  [[maybe_unused]] const auto hint = &engine::EntryIterator::request_values;
}

void use_slices(engine::Db& db) {
  engine::enable_value_files(db, 100);
  engine::Batch batch;
  batch.put(0, "key", "head" + std::string(1000, '.') + "tail");
  expect(db.commit_sync(std::move(batch), engine::Durability::disk).has_value());
  expect(db.flush_sync().has_value());
  const ByteSlice tail{.size = 4, .from_end = true};
  std::array<engine::Lookup, 2> lookups{{{.table = 0, .key = "key", .value = {}, .body = tail},
                                         {.table = 0, .key = "key", .value = {}, .body = {}}}};
  expect(db.get(lookups, {.body = no_bytes}).has_value());
  expect(lookups[0].value.value().view() == "#headtail");
  expect(lookups[1].value.value().view() == "#head");
}

void use_engine(const std::string& directory) {
  net::PosixFileSystem files;
  net::ThreadLane commit("commit", net::LaneClass::urgent);
  net::ThreadLane flush("flush", net::LaneClass::urgent);
  net::ThreadLane merge("merge", net::LaneClass::urgent);
  engine::Options options;
  options.directory = directory;
  engine::TableSpec& table = options.tables.emplace_back();
  table.name = "rows";
  table.split = [](std::string_view, std::string_view) {
    return std::optional(engine::ValueSplit{.summary = "#", .prefix_size = 4});
  };
  const engine::Lanes lanes(commit, flush, std::vector<Lane*>{&merge});
  use_slices(*value_of(engine::Db::open(options, files, lanes)));

  for (const auto& file : std::filesystem::directory_iterator(directory))
    if (file.path().extension() == ".sst")
      std::filesystem::resize_file(file.path(), file.file_size() - 1);
  expect(!engine::Db::open(options, files, lanes).has_value());
  options.open_damaged_files = true;
  const std::unique_ptr<engine::Db> db = value_of(engine::Db::open(options, files, lanes));
  expect(engine::maintenance(*db).health().damaged.size() == 1);
}

}  // namespace public_api_0_7_0

int main(int argc, char** argv) try {
  public_api_0_7_0::expect(argc == 4);
  public_api_0_7_0::use_warnings(argv[1], argv[2]);
  public_api_0_7_0::use_lanes();
  public_api_0_7_0::use_engine(std::string(argv[3]) + "/db");
  return 0;
} catch (const std::exception& error) {
  std::fprintf(stderr, "failed: %s\n", error.what());
  return 1;
}
