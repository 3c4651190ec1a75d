#include "bench/serve/profile.hpp"

#include "bench/serve/sessions.hpp"
#include "client/load/load.hpp"

#include <signal.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdio>
#include <fstream>
#include <functional>
#include <map>
#include <numeric>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

namespace ouro::bench {
namespace {

using client::Action;

constexpr std::uint64_t keys = 500;
constexpr std::size_t connections = 16, shown = 25;

struct Profiled {
  const char* name;
  Action action;
  std::uint64_t requests;
  unsigned batch = 1;  ///< Writes in a request; each is counted.

  std::uint64_t counted() const { return requests * batch; }
};
constexpr unsigned scan_length = 50;
constexpr std::array profiled{Profiled{"GET", Action::read, 4000},
                              Profiled{"PUT", Action::update, 4000},
                              Profiled{"PUT in a batch of 100", Action::update, 80, 100},
                              Profiled{"Scan of 50 keys", Action::scan, 400}};

/// For the first entries of `profiled`, built by g++ 12 for x86-64 with tcmalloc: about 15% above
/// the counts in docs/benchmarks.md.
struct CountLimit {
  double instructions, allocations;
};
constexpr std::array count_limits{CountLimit{34'500, 22}, CountLimit{80'000, 64}};

/// A node of its own, perhaps through another program.
std::optional<Running> start_node(const Settings& settings, const std::string& directory,
                                  std::vector<std::string> through) {
  const std::uint16_t port = free_ports(2);
  for (const std::string& word :
       {settings.ouro, std::string("serve"), std::string("--data-dir"), directory + "/data",
        std::string("--http-port"), std::to_string(port), std::string("--peer-port"),
        std::to_string(port + 1)})
    through.push_back(word);
  Running running;
  running.processes.emplace_back(through, directory + "/log");
  // Fifty times slower than by itself, it takes its time to start.
  if (!wait_for_port(port, running.processes.front(), std::chrono::minutes(2))) return std::nullopt;
  running.nodes.push_back({"127.0.0.1", port});
  return running;
}

bool ask(const Running& running, const Profiled& asked) {
  client::LoadOptions options;
  options.nodes = running.nodes;
  options.connections = connections;
  options.duration = std::chrono::minutes(5);
  client::HttpSessionOptions session;
  session.host = "localhost";
  session.value.assign(1024, 'v');
  const Form form{session.value, asked.batch};
  std::uint64_t made = 0;
  const auto next = [&]() -> std::optional<client::Operation> {
    if (made == asked.requests) return std::nullopt;
    return client::Operation{asked.action, made++ % keys, scan_length};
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
bool load_keys(const Running& running) {
  for (int attempt = 0; attempt < 10; ++attempt) {
    if (ask(running, {"Loading", Action::insert, keys})) return true;
    std::this_thread::sleep_for(std::chrono::seconds(1));
  }
  return false;
}

/// What a dump of callgrind says (its manual, "Callgrind Format Specification"): what each function
/// did itself, without those that it called.
struct Dump {
  std::map<std::string, double> instructions;
  double allocations = 0;
  double seconds = 0;

  /// Takes out the periodic work, which would make the counts depend on the machine's speed.
  void subtract(const Dump& idle) {
    const double times = seconds / idle.seconds;
    for (const auto& [function, count] : idle.instructions) instructions[function] -= count * times;
    allocations -= idle.allocations * times;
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

/// A dump for each of the first `count` entries of `profiled`; none if that fails.
std::vector<Dump> count_instructions(const Settings& settings, const std::string& directory,
                                     std::size_t count) {
  const std::string out = directory + "/callgrind";
  const auto running = start_node(settings, directory,
                                  {"valgrind", "--tool=callgrind", "--callgrind-out-file=" + out});
  if (!running || !load_keys(*running)) return {};
  const std::string pid = std::to_string(running->processes.front().pid());
  int written = 0;
  const auto record = [&](const std::function<bool()>& work) -> std::optional<Dump> {
    output_of("callgrind_control --zero " + pid);
    const auto began = std::chrono::steady_clock::now();
    if (!work()) return std::nullopt;
    output_of("callgrind_control --dump " + pid);
    const std::chrono::duration<double> time = std::chrono::steady_clock::now() - began;
    Dump dump = DumpReader().read(out + "." + std::to_string(++written));
    dump.seconds = time.count();
    return dump.total() > 0 ? std::optional(std::move(dump)) : std::nullopt;
  };
  const auto rest = [] {
    std::this_thread::sleep_for(std::chrono::seconds(10));  // the longest period of that work
    return true;
  };
  rest();  // for the work that loading left
  const std::optional<Dump> idle = record(rest);
  if (!idle) return {};
  std::vector<Dump> dumps;
  for (const Profiled& asked : std::span(profiled).first(count)) {
    std::optional<Dump> dump = record([&] { return ask(*running, asked); });
    if (!dump) return {};
    const double measured = dump->total();
    dump->subtract(*idle);
    show(asked, *dump);
    std::printf("Subtracted as idle work: %.0f instructions\n",
                (measured - dump->total()) / static_cast<double>(asked.counted()));
    dumps.push_back(*std::move(dump));
  }
  return dumps;
}

bool count_system_calls(const Settings& settings, const std::string& directory) {
  const auto running = start_node(settings, directory, {});
  if (!running || !load_keys(*running)) return false;
  const std::string pid = std::to_string(running->processes.front().pid());
  for (const Profiled& asked : profiled) {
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
  const std::vector<Dump> dumps = count_instructions(settings, directory, count_limits.size());
  if (dumps.empty())
    std::fputs("the node cannot be run by valgrind (apt install valgrind)\n", stderr);
  bool within = !dumps.empty();
  for (std::size_t i = 0; i < dumps.size(); ++i) {
    const auto each = static_cast<double>(profiled[i].counted());
    const auto [instructions, allocations] = count_limits[i];
    if (dumps[i].total() <= instructions * each && dumps[i].allocations <= allocations * each)
      continue;
    std::printf("\n%s exceeds its limit of %.0f instructions and %.0f allocations\n",
                profiled[i].name, instructions, allocations);
    within = false;
  }
  return within ? 0 : 1;
}

int run_profile(const Settings& settings, const std::string& directory) {
  if (count_instructions(settings, directory, profiled.size()).empty()) {
    std::fputs("the node cannot be run by valgrind (apt install valgrind)\n", stderr);
    return 1;
  }
  if (!count_system_calls(settings, directory)) {
    std::fputs("the node cannot be traced (apt install strace)\n", stderr);
    return 1;
  }
  return 0;
}

}  // namespace ouro::bench
