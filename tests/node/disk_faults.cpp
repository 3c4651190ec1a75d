#include "tests/node/disk_faults.hpp"

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace ouro::node {
namespace {

std::optional<ErrorCode> fail_opens(sim::Operation operation, const std::string&) {
  const bool opens = operation == sim::Operation::create || operation == sim::Operation::open ||
                     operation == sim::Operation::sync_directory;
  return opens ? std::optional(ErrorCode::busy) : std::nullopt;
}

sim::FileSystem::FailWhen fail_sporadically(ErrorCode code, std::uint64_t seed) {
  return [code, random = std::make_shared<SeededRandom>(seed)](sim::Operation operation,
                                                               const std::string&) {
    const bool is_spared = operation == sim::Operation::remove && code == ErrorCode::no_space;
    const bool fails = sim::changes_disk(operation) && !is_spared && random->one_in(10);
    return fails ? std::optional(code) : std::nullopt;
  };
}

}  // namespace

std::string_view name(DiskFault fault) {
  constexpr std::array<std::string_view, disk_fault_count> names{"full", "no_descriptors",
                                                                 "sporadic_no_space", "io_errors"};
  return names.at(static_cast<std::size_t>(fault));
}

void inject_disk_fault(const DiskProbe& probe, DiskFault fault, Random& random) {
  switch (fault) {
    case DiskFault::full:
      return probe.leave_free(random.one_in(2) ? 0 : random.below(100'000));
    case DiskFault::no_descriptors:
      return probe.disk().fail_when(fail_opens);
    case DiskFault::sporadic_no_space:
      return probe.disk().fail_when(fail_sporadically(ErrorCode::no_space, random.next()));
    case DiskFault::io_errors:
      return probe.disk().fail_when(fail_sporadically(ErrorCode::io, random.next()));
  }
}

void clear_disk_faults(const DiskProbe& probe) {
  probe.disk().fail_when(nullptr);
  probe.disk().set_capacity(UINT64_MAX);
}

bool corrupt_data_file(const DiskProbe& probe, Random& random, bool in_footer) {
  if (!probe.disk().exists(DiskProbe::data)) return false;
  std::vector<std::string> paths = probe.files(DiskProbe::data, ".sst");
  for (const std::string& values : probe.files(DiskProbe::data, ".val")) paths.push_back(values);
  if (paths.empty()) return false;
  const std::string& path = paths[random.below(paths.size())];
  const std::uint64_t size = *probe.disk().file_size(path);
  if (size > 0) probe.disk().flip(path, in_footer ? size - 1 : random.below(size));
  return size > 0;
}

}  // namespace ouro::node
