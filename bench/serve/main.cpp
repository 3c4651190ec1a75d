// How fast does Ouro serve, next to the servers that this machine has? bench/README.md tells
// what is measured and how.
#include "bench/serve/profile.hpp"
#include "bench/serve/report.hpp"
#include "bench/serve/runner.hpp"
#include "bench/serve/types.hpp"
#include "bench/serve/ycsb.hpp"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <stdexcept>

namespace ouro::bench {
namespace {

namespace fs = std::filesystem;

/// Gone, with all in it, when it is destroyed.
class Scratch {
 public:
  Scratch() : path_((fs::temp_directory_path() / "ouro-serve-XXXXXX").string()) {
    if (::mkdtemp(path_.data()) == nullptr) throw std::runtime_error("cannot make " + path_);
  }
  ~Scratch() { fs::remove_all(path_); }
  Scratch(const Scratch&) = delete;
  Scratch& operator=(const Scratch&) = delete;
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

void make_quick(Settings& settings) {
  settings.keys = 5000;
  settings.rounds = 1;
  settings.seconds = 0.7;
}

void select_security(Settings& settings) {
  settings.servers = {"ouro", "ouro_tls", "ouro_encrypted"};
  if (settings.workloads.empty()) settings.workloads = {"get", "put"};
}

/// Options that were given take precedence.
void select_production(const CLI::App& app, Settings& settings) {
  if (settings.servers.empty()) settings.servers = {"ouro_production_3", "etcd_production_3"};
  if (settings.workloads.empty()) settings.workloads = {"get", "put"};
  if (app.count("--keys") == 0) settings.keys = 1'000'000;
  if (app.count("--seconds") == 0) settings.seconds = 90;
  settings.read_seconds = std::min(settings.seconds, 10.0);
}

/// Options that were given take precedence.
void select_peers(const CLI::App& app, Settings& settings) {
  if (settings.servers.empty())
    settings.servers = {"ouro_3",    "ouro_production_3", "garage_k2v_3", "garage_s3_3",
                        "mongodb_3", "valkey_3",          "kvrocks_3",    "etcd_3"};
  if (settings.workloads.empty())
    settings.workloads = {"get", "get_six", "get_r1", "put", "put_six", "get_large", "put_large"};
  if (app.count("--keys") == 0) settings.keys = 10'000;
  if (app.count("--seconds") == 0) settings.seconds = 4;
  settings.deferred_work = true;
}

void add_size_options(CLI::App& app, Settings& settings) {
  app.add_option("--shards", settings.shards, "Of the strong bucket")->check(CLI::Range(1, 64));
  app.add_option("--small-memory-mib", settings.small_memory_mib,
                 "memory_mib of ouro_large, which holds ten times as much data")
      ->check(CLI::PositiveNumber);
  app.add_option("--keys", settings.keys, "Of 1 KiB each")->check(CLI::PositiveNumber);
  app.add_option("--connections", settings.connections)->check(CLI::PositiveNumber);
  app.add_option("--rounds", settings.rounds)->check(CLI::PositiveNumber);
  app.add_option("--seconds", settings.seconds, "Of each measurement")->check(CLI::PositiveNumber);
  app.add_option("--memory-mib", settings.memory_mib,
                 "memory_mib of Ouro's secured clusters; with --ycsb, each node's cache")
      ->check(CLI::PositiveNumber);
  app.add_option("--large-values", settings.large_values, "Keys of get_large and put_large")
      ->check(CLI::PositiveNumber);
}

void add_types_options(CLI::App& app, Settings& settings, bool& types) {
  app.add_flag(
         "--types", types,
         "The targets of typed buckets; needs valgrind. --workloads: set, increment, restarts")
      ->excludes("--quick", "--json", "--profile", "--security", "--strong", "--guard");
  app.add_option("--members", settings.members, "Of the large set of --types")
      ->check(CLI::Range(1000, 100'000'000));
  app.add_option("--restarts", settings.restarts, "Of the node that holds the counter of --types")
      ->check(CLI::Range(2, 500));
  app.add_option("--restart-burst", settings.restart_burst,
                 "Restarts between two waits of 40 seconds, in which the node closes its boots")
      ->check(CLI::Range(1, 50));
}

void add_ycsb_options(CLI::App& app, Settings& settings, bool& ycsb) {
  app.add_flag("--ycsb", ycsb,
               "YCSB, as JSON. --servers: eventual, plain, strong, mongodb, mongodb_16x. "
               "--workloads: a to f, sustained")
      ->excludes("--quick", "--profile", "--security", "--strong", "--production", "--peers",
                 "--guard", "--types");
  app.add_option("--rate", settings.rate, "Of the workload sustained; 0: 70% of the server's peak")
      ->check(CLI::NonNegativeNumber)
      ->needs("--ycsb");
}

void warn_about_missing(const Settings& settings, const std::vector<Server>& all) {
  for (const std::string& name : settings.servers)
    if (std::ranges::count(all, name, &Server::name) == 0)
      std::fprintf(stderr, "%s is unknown or not on the PATH, and is left out\n", name.c_str());
}

int compare_servers(const Settings& settings, const std::string& directory) {
  const std::vector<Server> all = settings.strong
                                      ? strong_servers(settings.ouro, settings.shards)
                                      : servers(settings.ouro, settings.baseline,
                                                settings.small_memory_mib, settings.memory_mib);
  warn_about_missing(settings, all);
  const Results results = run_all(settings, all, directory);
  const std::string tables = to_tables(settings, all, results);
  std::fputs(tables.c_str(), settings.json ? stderr : stdout);
  if (settings.json) std::fputs(to_json(settings, all, results).c_str(), stdout);
  return results.empty() ? 1 : 0;
}

int run(int count, char** words) {
  Settings settings;
  bool guard = false, profile = false, security = false, types = false, production = false;
  bool peers = false, ycsb = false;
  std::uint16_t beast_port = 0;
  CLI::App app("Ouro's server next to those that this machine has, see bench/README.md.");
  app.add_flag("--quick", settings.quick, "A reduced form, within 50 seconds");
  app.add_flag("--json", settings.json, "One JSON object to stdout, all else to stderr");
  app.add_flag("--profile", profile, "Where the time of a GET and of a PUT goes; needs valgrind");
  app.add_flag("--security", security,
               "GET and PUT on one node: plain, with TLS and a token, and encrypted at rest. With "
               "--profile: the instructions that each security feature adds");
  app.add_flag("--strong", settings.strong, "A strong bucket on three nodes, beside etcd")
      ->excludes("--security");
  app.add_flag("--production", production,
               "A secured cluster with a million keys and idempotency keys, beside a secured etcd")
      ->excludes("--quick", "--profile", "--security", "--strong");
  app.add_flag("--peers", peers, "Three nodes beside Garage, MongoDB, Valkey, Kvrocks and etcd")
      ->excludes("--quick", "--profile", "--security", "--strong", "--production");
  app.add_flag("--load-once", settings.load_once, "Keep each server running through all rounds")
      ->excludes("--strong");
  app.add_flag("--guard", guard, "Fail if a request takes too many instructions; needs valgrind");
  add_types_options(app, settings, types);
  add_ycsb_options(app, settings, ycsb);
  add_size_options(app, settings);
  app.add_option("--servers", settings.servers, "Only these")->delimiter(',');
  app.add_option("--workloads", settings.workloads, "Only these")->delimiter(',');
  app.add_option("--ouro", settings.ouro, "The program to measure");
  app.add_option("--baseline", settings.baseline, "Another build of it, to measure in the same run")
      ->check(CLI::ExistingFile);
  app.add_option("--serve-by-beast", beast_port)->group("");
  CLI11_PARSE(app, count, words);
  if (beast_port != 0) return serve_by_beast(beast_port);
  if (settings.quick) make_quick(settings);
  if (security && !profile) select_security(settings);
  if (production) select_production(app, settings);
  if (peers) select_peers(app, settings);
  if (settings.ouro.empty())
    settings.ouro = (fs::read_symlink("/proc/self/exe").parent_path() / "../ouro").string();
  if (!fs::exists(settings.ouro)) {
    std::fprintf(stderr, "there is no %s: build it, or name it with --ouro\n",
                 settings.ouro.c_str());
    return 1;
  }
  const Scratch scratch;
  if (profile && security) return run_security_profile(settings, scratch.path());
  if (profile) return run_profile(settings, scratch.path());
  if (guard) return run_guard(settings, scratch.path());
  if (ycsb) return run_ycsb(settings, scratch.path());
  if (types) return run_types(settings, scratch.path());
  return compare_servers(settings, scratch.path());
}

}  // namespace
}  // namespace ouro::bench

int main(int count, char** words) { return ouro::bench::run(count, words); }
