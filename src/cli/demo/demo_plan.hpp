// Which nodes does `ouro demo` run, where do they listen, and where is their data?
//
// Pure: the same decisions for the supervisor and for the commands that play with it.
#pragma once

#include "base/random.hpp"
#include "base/result.hpp"
#include "client/credentials.hpp"
#include "server/config.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cli {

struct DemoCommand {
  std::optional<unsigned> nodes;  ///< In each region.
  std::optional<std::uint16_t> http_port;
  std::optional<std::uint16_t> peer_port;
  std::string dir = "./ouro-demo";
  std::optional<unsigned> load;  ///< Requests a second that it makes itself.
  bool json = false;
  bool secure = false;
  bool autopilot = false;
  std::vector<std::string> regions{};
  unsigned round_trip_ms = 80;  ///< Between regions.
};

/// The files below the demo's directory.
std::string cluster_file(const std::string& dir);  ///< The cluster: id, seed, nodes. Kept.
std::string state_file(const std::string& dir);    ///< Who runs, while a demo runs.
std::string lock_file(const std::string& dir);     ///< Held by the supervisor.
std::string requests_dir(const std::string& dir);  ///< A file for each node that shall start.
std::string cut_file(const std::string& dir);      ///< The regions to cut off, one per line.
std::string node_dir(const std::string& dir, const std::string& node);
std::string node_config_file(const std::string& dir, const std::string& node);
std::string node_log_file(const std::string& dir, const std::string& node);
std::string node_data_dir(const std::string& dir, const std::string& node);

/// The cluster to run: the kept one (the text of its file), with the ports of the command if it
/// names any; or a new one. Error invalid_argument says what does not fit.
Result<cluster::Settings> plan_demo(const DemoCommand& command,
                                    const std::optional<std::string>& kept, Random& random);

/// The name of the node's region; empty in a demo without regions.
std::string demo_region(const cluster::Settings& settings, const cluster::Node& node);

/// The request body that makes every region a default one.
std::string properties_for_all_regions(const cluster::Settings& settings);

/// What one of its nodes is started with.
server::Config config_of(const cluster::Settings& settings, const cluster::Node& node,
                         const std::string& dir);

/// Who runs: the contents of the state file.
struct DemoState {
  struct Member {
    std::string name;
    int pid = 0;  ///< 0: it does not run.
    std::string http;
    std::string peer;
    std::string data_dir;
    std::string region{};
  };
  int supervisor = 0;
  std::vector<Member> members;
  unsigned round_trip_ms = 0;
  std::vector<std::string> cut;     ///< The regions that reach no other region.
  client::Credentials credentials;  ///< Of a secure demo. Not in the state file.

  Member* member(const std::string& name);
  /// In the order of the members; empty in a demo without regions.
  std::vector<std::string> regions() const;
  /// Whether a cut link separates the two.
  bool separates(const Member& one, const Member& other) const;
  /// Whether no two regions are connected.
  bool is_fully_cut() const;
};
std::string encode_state(const DemoState& state);
Result<DemoState> decode_state(const std::string& text);
/// One member as a JSON object on a line.
std::string member_json(const DemoState::Member& member);
/// The line that ends the start. The files are named unless `ca_file` is empty.
std::string ready_json(const std::string& ca_file, const std::string& admin_token_file);

}  // namespace ouro::cli
