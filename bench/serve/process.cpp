#include "bench/serve/process.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <fstream>
#include <sstream>
#include <thread>
#include <utility>

namespace ouro::bench {
namespace {

using namespace std::chrono_literals;

sockaddr_in loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

/// Tries connect or bind; true if it went well.
template <class Try>
bool on_socket(std::uint16_t port, Try attempt) {
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = loopback(port);
  const bool done =
      attempt(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0;
  ::close(socket);
  return done;
}

/// The fields of /proc/PID/stat behind the name, which may have spaces.
std::vector<std::string> stat_of(pid_t pid) {
  std::ifstream file("/proc/" + std::to_string(pid) + "/stat");
  std::string line;
  std::getline(file, line);
  std::istringstream rest(line.substr(std::min(line.size(), line.rfind(')') + 1)));
  std::vector<std::string> fields;
  for (std::string field; rest >> field;) fields.push_back(field);
  return fields;
}

}  // namespace

std::vector<pid_t> children_of(pid_t pid) {
  const std::string task = "/proc/" + std::to_string(pid) + "/task/" + std::to_string(pid);
  std::ifstream file(task + "/children");
  std::vector<pid_t> children;
  for (pid_t child = 0; file >> child;) children.push_back(child);
  return children;
}

Process::Process(const std::vector<std::string>& arguments, const std::string& log) {
  std::vector<char*> words;
  for (const std::string& argument : arguments)
    words.push_back(const_cast<char*>(argument.c_str()));
  words.push_back(nullptr);
  pid_ = ::fork();
  if (pid_ != 0) return;
  ::setpgid(0, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGTERM);
  const int out = ::open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
  const int in = ::open("/dev/null", O_RDONLY);
  ::dup2(in, 0);
  ::dup2(out, 1);
  ::dup2(out, 2);
  ::execvp(words[0], words.data());
  ::_exit(127);
}

Process::Process(Process&& other) noexcept : pid_(std::exchange(other.pid_, -1)) {}

Process::~Process() {
  if (pid_ <= 0) return;
  ::kill(-pid_, SIGTERM);
  for (int i = 0; i < 200; ++i) {
    if (::waitpid(pid_, nullptr, WNOHANG) == pid_) break;
    std::this_thread::sleep_for(50ms);
  }
  ::kill(-pid_, SIGKILL);  // whoever is left of its group
  ::waitpid(pid_, nullptr, 0);
}

bool Process::running() const {
  const std::vector<std::string> fields = stat_of(pid_);
  return !fields.empty() && fields.front() != "Z";
}

double cpu_seconds_of(pid_t root) {
  constexpr std::size_t user = 11, system_of_children = 14;
  const std::vector<std::string> fields = stat_of(root);
  if (fields.size() <= system_of_children) return 0;
  double ticks = 0;
  for (std::size_t i = user; i <= system_of_children; ++i) ticks += std::stod(fields[i]);
  double seconds = ticks / static_cast<double>(::sysconf(_SC_CLK_TCK));
  for (const pid_t child : children_of(root)) seconds += cpu_seconds_of(child);
  return seconds;
}

double peak_mib_of(pid_t root) {
  std::ifstream status("/proc/" + std::to_string(root) + "/status");
  double kib = 0;
  for (std::string word; status >> word;)
    if (word == "VmHWM:") status >> kib;
  double peak = kib / 1024;
  for (const pid_t child : children_of(root)) peak = std::max(peak, peak_mib_of(child));
  return peak;
}

std::string output_of(const std::string& command) {
  std::string output(65536, '\0');
  std::FILE* const pipe = ::popen((command + " 2>&1").c_str(), "r");
  if (pipe == nullptr) return {};
  output.resize(std::fread(output.data(), 1, output.size(), pipe));
  return ::pclose(pipe) == 0 ? output : std::string();
}

bool wait_for_port(std::uint16_t port, const Process& process, std::chrono::seconds patience) {
  for (auto waited = 0ms; waited < patience && process.running(); waited += 50ms) {
    if (on_socket(port, ::connect)) return true;
    std::this_thread::sleep_for(50ms);
  }
  return false;
}

std::uint16_t free_ports(unsigned count) {
  for (std::uint16_t first = 27000; first < 32000; first = static_cast<std::uint16_t>(first + 20)) {
    bool all = true;
    for (unsigned i = 0; i < count && all; ++i)
      all = on_socket(static_cast<std::uint16_t>(first + i), ::bind);
    if (all) return first;
  }
  return 0;
}

}  // namespace ouro::bench
