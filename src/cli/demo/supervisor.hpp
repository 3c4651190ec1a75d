// Starts the demo's nodes, watches them, and ends them.
#pragma once

#include "base/file_system.hpp"
#include "base/result.hpp"
#include "cli/demo/demo_plan.hpp"
#include "cli/demo/link_proxy.hpp"
#include "cli/process.hpp"
#include "cluster/state/view.hpp"

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace ouro::cli {

/// What happens to a node while the demo runs: its state, and a sentence for people.
using DemoEvent = std::function<void(const DemoState::Member&, const std::string&)>;

/// Parent of the nodes' processes. For the main thread only; borrows all it is given.
class Supervisor {
 public:
  Supervisor(FileSystem& files, const DemoCommand& command, cluster::Settings settings,
             client::Credentials credentials, DemoEvent on_event);
  /// Ends the nodes that still run.
  ~Supervisor();
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  /// Writes the nodes' configurations, starts them and waits until all of them serve. Error closed
  /// when the user ended it meanwhile; io or timeout when a node did not come up, with the last
  /// line of its log.
  Status start();

  /// Makes all regions the default ones, unless the defaults or a bucket have regions already, or
  /// the demo has none. Errors as for start().
  Status use_all_regions();

  /// With --autopilot, turns it on with timers that are short enough to watch.
  Status enable_autopilot();

  /// Restarts nodes and cuts links on request, and notices deaths, until the user ends it.
  void watch();

  /// Asks the nodes to end, and kills those that do not.
  void end();

  const DemoState& state() const { return state_; }

 private:
  bool is_secure() const { return !state_.credentials.ca_file.empty(); }
  Status open_links();
  void apply_requested_cut();
  Status prepare(const cluster::Node& node);
  Status start_member(DemoState::Member& member);
  Status wait_until_ready();
  void start_requested();
  void note_deaths();
  bool any_runs() const;
  Status save_state();
  bool has_left(const std::string& node);

  FileSystem& files_;
  std::string dir_;
  bool autopilot_;
  cluster::Settings settings_;
  DemoEvent on_event_;
  SignalQueue signals_;
  std::unique_ptr<LinkProxy> links_;  // after signals_: its thread inherits the signal mask
  std::map<std::string, std::vector<std::string>> address_maps_;  // by region
  DemoState state_;
  std::string how_;  // the last node that ended did
};

/// The last line that a node has logged, or the log's path if there is none.
std::string last_line_of_log(FileSystem& files, const std::string& dir, const std::string& node);

/// True when the node answers that it is ready.
bool is_ready(const DemoState& state, const DemoState::Member& member);

/// True when each node that runs reaches all the others that run and are not cut off. A node is
/// ready before that, and what needs it as a second replica would be refused.
bool are_connected(const DemoState& state);
/// Whether the other nodes that respond and are not cut off agree that `member` is, or is not,
/// reachable.
bool others_agree(const DemoState& state, const DemoState::Member& member, bool reachable);

}  // namespace ouro::cli
