#include "bench/serve/profile.hpp"

#include "bench/serve/sessions.hpp"
#include "bench/serve/slow_clock.hpp"
#include "client/load/load.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <numeric>
#include <optional>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ouro::bench {
namespace {

using client::Action;

constexpr std::uint64_t keys = 600;
constexpr std::size_t shown = 25;

struct Profiled {
  const char* name;
  unsigned nodes;
  Action action;
  std::uint64_t requests;
  /// Of instructions over all nodes, built by g++ 12 for x86-64 with tcmalloc: about 15% above the
  /// count in docs/benchmarks.md. 0: not guarded.
  double limit = 0;
  unsigned batch = 1;  ///< Writes in a request; each is counted.
  const char* bucket = "bench";

  std::uint64_t counted() const { return requests * batch; }
};
constexpr unsigned scan_length = 50;
constexpr std::array profiled{
    Profiled{"GET, one node", 1, Action::read, 3000, 26'800},
    Profiled{"PUT, one node", 1, Action::update, 2000, 55'000},
    Profiled{"Scan of 50 keys, one node", 1, Action::scan, 400},
    Profiled{"GET, three nodes", 3, Action::read, 3000, 54'000},
    Profiled{"PUT, three nodes", 3, Action::update, 2000, 155'000},
    Profiled{"One key of a batch, three nodes", 3, Action::update, 24, 128'000, 100},
    Profiled{"Strong PUT, three nodes", 3, Action::update, 2000, 170'000, 1, "strong"}};

/// The file that holds the SlowClock of one cluster.
class SlowClockFile {
 public:
  explicit SlowClockFile(std::string path) : path_(std::move(path)) {
    std::ofstream(path_) << std::string(sizeof(SlowClock), '\0');
  }

  /// The words that run a program under this clock.
  std::vector<std::string> command() const {
    const auto library =
        std::filesystem::read_symlink("/proc/self/exe").replace_filename("libslow_clock.so");
    return {"env", "LD_PRELOAD=" + library.string(), slow_clock_variable + ("=" + path_)};
  }

  bool slow_down(std::int64_t factor) const {
    const int file = ::open(path_.c_str(), O_RDWR | O_CLOEXEC);
    void* const memory =
        ::mmap(nullptr, sizeof(SlowClock), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    ::close(file);
    if (memory == MAP_FAILED) return false;
    auto& clock = *static_cast<SlowClock*>(memory);
    using std::chrono::nanoseconds;
    clock.real_origin = nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count();
    clock.monotonic_origin =
        nanoseconds(std::chrono::steady_clock::now().time_since_epoch()).count();
    clock.factor = factor;
    return ::munmap(memory, sizeof(SlowClock)) == 0;
  }

 private:
  std::string path_;
};

/// Nodes with one loop each, perhaps through another program.
std::optional<Running> start_nodes(const Settings& settings, const std::string& directory,
                                   unsigned count, const std::vector<std::string>& through) {
  const std::uint16_t first = free_ports(2 * count);
  std::string seeds;
  for (unsigned i = 0; i < count; ++i)
    seeds += (i == 0 ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(first + count + i);
  Running running;
  for (unsigned i = 0; i < count; ++i) {
    const std::string place = directory + "/n" + std::to_string(i);
    std::vector<std::string> command = through;
    command.insert(command.end(),
                   {settings.ouro, "serve", "--data-dir", place, "--loops", "1", "--http-port",
                    std::to_string(first + i), "--peer-port", std::to_string(first + count + i)});
    if (count > 1)
      command.insert(command.end(), {"--bootstrap-expect", std::to_string(count), "--join", seeds});
    running.processes.emplace_back(command, place + ".log");
    running.nodes.push_back({"127.0.0.1", static_cast<std::uint16_t>(first + i)});
  }
  for (unsigned i = 0; i < count; ++i)
    if (!wait_for_port(running.nodes[i].port, running.processes[i], std::chrono::minutes(2)))
      return std::nullopt;
  return running;
}

bool ask(const Running& running, const Profiled& asked) {
  client::LoadOptions options;
  options.nodes = running.nodes;
  options.connections = asked.batch > 1 ? 6 : 63;
  options.duration = std::chrono::minutes(5);
  client::HttpSessionOptions session;
  session.host = "localhost";
  session.bucket = asked.bucket;
  session.value.assign(value_bytes, ' ');
  const Form form{.batch = asked.batch};
  std::uint64_t made = 0;
  const auto next = [&]() -> std::optional<client::Operation> {
    if (made == asked.requests) return std::nullopt;
    return client::Operation{asked.action, made++ * asked.batch % keys, scan_length};
  };
  const auto result = client::run_load(
      options, [&] { return std::make_unique<OuroSession>(session, form); }, next);
  if (!result) {
    std::fprintf(stderr, "%s: %s\n", asked.name, result.error().message.c_str());
    return false;
  }
  for (const auto& [status, count] : result->refusals)
    std::fprintf(stderr, "%s: %s responses with status %u\n", asked.name,
                 std::to_string(count).c_str(), status);
  return result->failed == 0 && result->operations() == asked.requests;
}

/// The port is open before the node is ready, and valgrind is slow on the first use of any code.
bool load_keys(const Running& running, const char* bucket = "bench") {
  for (int attempt = 0; attempt < 30; ++attempt) {
    if (ask(running, {"Loading", 0, Action::insert, keys, 0, 1, bucket})) return true;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
  return false;
}

bool load_strong_keys(const Settings& settings, const Running& running) {
  const std::string create = "'" + settings.ouro +
                             "' bucket set strong conflict=strong shards=8 --node " +
                             running.nodes.front().url();
  return !output_of(create).empty() && load_keys(running, "strong");
}

/// What a dump of callgrind says (its manual, "Callgrind Format Specification"): what each function
/// did itself, without those that it called.
struct Dump {
  std::map<std::string, double> instructions;
  double allocations = 0;

  void add(const Dump& other) {
    for (const auto& [function, count] : other.instructions) instructions[function] += count;
    allocations += other.allocations;
  }

  double total() const {
    return std::accumulate(instructions.begin(), instructions.end(), 0.0,
                           [](double sum, const auto& entry) { return sum + entry.second; });
  }
};

class DumpReader {
 public:
  Dump read(const std::string& path) {
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) take(line);
    dump_.allocations = std::max(mallocs_, news_);
    return std::move(dump_);
  }

 private:
  void take(const std::string& line) {
    if (line.starts_with("fn=")) {
      function_ = name_in(line);
    } else if (line.starts_with("cfn=")) {
      called_ = name_in(line);
    } else if (line.starts_with("calls=")) {
      // glibc's operator new calls malloc, tcmalloc's does not.
      if (called_ == "malloc") mallocs_ += std::stod(line.substr(6));
      if (called_.starts_with("operator new")) news_ += std::stod(line.substr(6));
      of_call_ = true;
    } else if (!line.empty() &&
               (std::isdigit(static_cast<unsigned char>(line.front())) != 0 ||
                line.front() == '+' || line.front() == '-' || line.front() == '*')) {
      // The line behind a call has what was done within it.
      const std::size_t cost = line.find(' ');
      if (!std::exchange(of_call_, false) && cost != line.npos)
        dump_.instructions[function_] += std::stod(line.substr(cost));
    }
  }

  /// Of "fn=(12) name"; the name is written out at its first use only.
  std::string name_in(const std::string& line) {
    const std::size_t open = line.find('('), close = line.find(')');
    std::string& name = names_[line.substr(open, close - open + 1)];
    if (close + 2 < line.size()) name = line.substr(close + 2);
    return name;
  }

  Dump dump_;
  std::map<std::string, std::string> names_;
  std::string function_, called_;
  double mallocs_ = 0, news_ = 0;
  bool of_call_ = false;
};

void show(const Profiled& asked, const Dump& dump) {
  const auto each = static_cast<double>(asked.counted());
  std::printf("\n%s: %.0f instructions, %.1f allocations\n", asked.name, dump.total() / each,
              dump.allocations / each);
  std::vector<std::pair<double, std::string>> functions;
  for (const auto& [function, instructions] : dump.instructions)
    functions.emplace_back(instructions / each, function);
  std::ranges::sort(functions, std::ranges::greater());
  for (std::size_t i = 0; i < std::min(shown, functions.size()); ++i)
    std::printf("  %7.0f  %s\n", functions[i].first, functions[i].second.substr(0, 140).c_str());
}

/// Counts what `profiled` lists for so many nodes. Nothing if that fails; else whether all counts
/// are within their limits.
std::optional<bool> count_instructions(const Settings& settings, const std::string& directory,
                                       unsigned nodes, bool guarded_only) {
  std::filesystem::create_directories(directory);
  const SlowClockFile clock(directory + "/clock");
  std::vector<std::string> through = clock.command();
  through.insert(through.end(),
                 {"valgrind", "--tool=callgrind", "--instr-atstart=no", "--fair-sched=yes",
                  "--callgrind-out-file=" + directory + "/callgrind.%p"});
  const auto running = start_nodes(settings, directory, nodes, through);
  if (!running || !load_keys(*running)) return std::nullopt;
  if (nodes > 1 && !load_strong_keys(settings, *running)) return std::nullopt;
  // Until the replicas have compared their clocks, and loading has left no work.
  std::this_thread::sleep_for(std::chrono::seconds(nodes > 1 ? 10 : 2));
  constexpr std::int64_t slowdown = 40;
  if (!clock.slow_down(slowdown)) return std::nullopt;
  const auto control = [&running](const std::string& option) {
    for (const Process& process : running->processes)
      output_of("callgrind_control " + option + " " + std::to_string(process.pid()));
  };
  control("--instr=on");
  bool within = true;
  int dumps = 0;
  for (const Profiled& asked : profiled) {
    if (asked.nodes != nodes || (guarded_only && asked.limit == 0)) continue;
    Profiled warm_up = asked;
    warm_up.requests /= 10;
    if (!ask(*running, warm_up)) return std::nullopt;
    control("--zero");
    if (!ask(*running, asked)) return std::nullopt;
    control("--dump");
    const std::string part = "." + std::to_string(++dumps);
    Dump dump;
    for (const Process& process : running->processes) {
      std::string path = directory + "/callgrind." + std::to_string(process.pid());
      const Dump of_node = DumpReader().read(path.append(part));
      if (of_node.total() == 0) return std::nullopt;
      dump.add(of_node);
    }
    show(asked, dump);
    if (asked.limit == 0 || dump.total() <= asked.limit * static_cast<double>(asked.counted()))
      continue;
    std::printf("\n%s exceeds its limit of %.0f instructions\n", asked.name, asked.limit);
    within = false;
  }
  return within;
}

std::optional<bool> count_instructions(const Settings& settings, const std::string& directory,
                                       bool guarded_only) {
  const std::optional<bool> one = count_instructions(settings, directory + "/1", 1, guarded_only);
  const std::optional<bool> three =
      one ? count_instructions(settings, directory + "/3", 3, guarded_only) : std::nullopt;
  if (one && three) return *one && *three;
  std::fputs("the nodes cannot be run by valgrind (apt install valgrind)\n", stderr);
  return std::nullopt;
}

bool count_system_calls(const Settings& settings, const std::string& directory) {
  const auto running = start_nodes(settings, directory, 1, {});
  if (!running || !load_keys(*running)) return false;
  const std::string pid = std::to_string(running->processes.front().pid());
  for (const Profiled& asked : profiled) {
    if (asked.nodes != 1) continue;
    const std::string out = directory + "/calls-" + std::to_string(static_cast<int>(asked.action)) +
                            "-" + std::to_string(asked.batch);
    {
      const Process tracer({"strace", "-f", "-c", "-o", out, "-p", pid}, directory + "/strace");
      output_of("sleep 1");  // until it holds all threads
      if (!ask(*running, asked)) return false;
      ::kill(tracer.pid(), SIGINT);
      while (tracer.running()) output_of("sleep 0.1");
    }
    std::printf("\n%s, system calls for each:\n", asked.name);
    std::ifstream table(out);
    for (std::string line; std::getline(table, line);) {
      std::istringstream fields(line);
      std::string share, seconds, each, calls, last;
      fields >> share >> seconds >> each >> calls;
      for (std::string field; fields >> field;) last = field;
      const double count =
          std::strtod(calls.c_str(), nullptr) / static_cast<double>(asked.counted());
      if (count >= 0.01 && last != "total") std::printf("  %-16s %.2f\n", last.c_str(), count);
    }
  }
  return true;
}

}  // namespace

int run_guard(const Settings& settings, const std::string& directory) {
  return count_instructions(settings, directory, true).value_or(false) ? 0 : 1;
}

int run_profile(const Settings& settings, const std::string& directory) {
  if (!count_instructions(settings, directory, false).has_value()) return 1;
  if (!count_system_calls(settings, directory)) {
    std::fputs("the node cannot be traced (apt install strace)\n", stderr);
    return 1;
  }
  return 0;
}

}  // namespace ouro::bench
