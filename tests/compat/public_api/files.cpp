// The file system and the lanes on which the engine runs.
#include "tests/compat/public_api/program.hpp"

#include <ouro/engine.hpp>

#include <array>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

namespace public_api {
namespace {

using namespace std::chrono_literals;

void use_files(FileSystem& files, const std::string& directory) {
  const std::string path = directory + "/file";
  value_of(files.create_directory(directory));
  const std::unique_ptr<FileLock> lock = value_of(files.lock(directory + "/LOCK"));
  const std::unique_ptr<WritableFile> output = value_of(files.create(path));
  output->reserve(16);
  value_of(output->append("ab"));
  value_of(output->sync());
  value_of(files.link(path, path + "2"));
  value_of(files.rename(path + "2", path + "3"));
  value_of(files.remove(path + "3"));
  value_of(files.sync_directory(directory_of(path)));
  value_of(files.check_private(directory));
  const std::unique_ptr<RandomFile> input = value_of(files.open(path));
  std::array<char, 1> byte{};
  input->read_ahead(0, 2);
  value_of(input->read(1, byte, ReadMode::blocking));
  expect(byte[0] == 'b' && input->size() >= output->size());
  value_of(replace_file(files, path, "new"));
  expect(value_of(files.read_file(path)) == "new" && value_of(files.file_size(path)) == 3);
  expect(files.exists(path) && value_of(files.list(directory)).size() == 2 &&
         value_of(files.free_space(directory)) > 0);
  const Error error = files.open(path + "3").error();
  expect(error.code == ErrorCode::not_found && name(error.code) == "not_found" &&
         !error.message.empty());
  std::string names;
  using enum ErrorCode;
  for (const ErrorCode code :
       {invalid_argument, exists, denied, corruption, unsupported, io, no_space, would_block, busy,
        closed, unreachable, connection_lost, timeout, stale_epoch, not_leader, untrusted})
    names.append(name(code)).append(" ");
  expect(names ==
         "invalid_argument exists denied corruption unsupported io no_space would_block busy "
         "closed unreachable connection_lost timeout stale_epoch not_leader untrusted ");
}

void use_pins(const std::string& directory) {
  net::PosixFileSystem original;
  const std::unique_ptr<FileLock> pin = value_of(original.pin_directory(directory));
  net::PosixFileSystem copy = original;
  FileSystem& files = copy;
  expect(pin != nullptr && files.verify_pins().has_value());
  expect(files.create_new(directory + "/once").has_value());
  expect(files.create_new(directory + "/once").error().code == ErrorCode::exists);
}

// An implementation outside Ouro: a new pure virtual function would make it abstract.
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

}  // namespace

void use_files_and_lanes(const std::string& directory) {
  net::PosixFileSystem files;
  use_files(files, directory);
  use_pins(directory);
  use_lanes();
}

}  // namespace public_api
