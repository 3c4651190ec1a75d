// The roads between simulated nodes: slow, cut, clogged, noisy, as a seed or a test decides.
#pragma once

#include "base/node_id.hpp"
#include "base/random.hpp"
#include "runtime/message.hpp"
#include "sim/scheduler.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::sim {

/// How well frames travel from one node to another.
struct LinkQuality {
  Duration least = std::chrono::microseconds(100);  ///< One way.
  Duration most = std::chrono::milliseconds(2);
  unsigned slow_permille = 2;  ///< Frames that were lost at first and sent again.
  Duration slow_most = std::chrono::milliseconds(300);
  unsigned reset_per_million = 0;      ///< Frames that break their connection instead of arriving.
  unsigned corrupt_per_million = 0;    ///< Frames with one bit inverted.
  std::uint64_t bytes_per_second = 0;  ///< 0: no limit.
};

/// A group of machines, such as a region. Machines are in site 0 unless they are placed elsewhere.
using Site = unsigned;

/// One direction between two sites, in addition to the LinkQuality of the machines.
struct SiteLink {
  Duration delay{};
  /// Shared by all connections in the order of sending. The control lane does not queue, as a thin
  /// flow gets its share of a real link. 0: no limit.
  std::uint64_t bytes_per_second = 0;
};

/// What was sent, Hellos included, whether or not it arrived.
struct Traffic {
  std::uint64_t frames = 0;
  std::uint64_t bytes = 0;
};

struct NetworkOptions {
  LinkQuality quality;
  Duration connect_timeout = std::chrono::seconds(1);
  Duration silence_limit = std::chrono::seconds(2);      ///< Then a connection counts as broken.
  Duration retry_least = std::chrono::milliseconds(50);  ///< Before a broken one is dialled again.
  Duration retry_most = std::chrono::seconds(1);
  std::size_t calls_max = 1024;  ///< Under way to one peer on one lane.
};

using ConnectionId = std::uint64_t;  // 0: none
using EndpointId = std::uint64_t;

/// One event loop of one process, as the network sees it. Called from the agenda, never from within
/// a call to Network.
class Endpoint {
 public:
  virtual ~Endpoint() = default;
  /// The answer to dial(): 0 if nobody was there.
  virtual void dialled(std::uint64_t ticket, ConnectionId connection) = 0;
  /// Somebody dialled.
  virtual void accepted(ConnectionId connection) = 0;
  virtual void received(ConnectionId connection, std::string bytes) = 0;
  virtual void broken(ConnectionId connection) = 0;
};

/// Which connections an endpoint accepts. Those of the control lane have an endpoint of their own,
/// as a real process hands them over to its control loop.
enum class Accepts : std::uint8_t { nothing, data, control };

/// Connections as TCP makes them: bytes arrive in order and once, or the connection breaks. What is
/// sent into a cut waits and arrives late when the cut heals; after `silence_limit` both ends give
/// the connection up, and what waited may still arrive long afterwards, at an end that was not told
/// yet.
///
/// Faults and quality are those of machines, which are named by NodeIds of their own; who a process
/// says it is does not matter here.
///
/// Destroyed before the scheduler and after everything attached.
class Network {
 public:
  Network(Scheduler& scheduler, std::uint64_t seed, NetworkOptions options = {});
  ~Network();
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  // Faults, in effect at once. Nodes need not be up, nor exist.
  void cut(NodeId from, NodeId to);                                            ///< One way.
  void mend(NodeId from, NodeId to);                                           ///< Undoes cut().
  void partition(const std::set<NodeId>& one, const std::set<NodeId>& other);  ///< Both ways.
  void unite(const std::set<NodeId>& one, const std::set<NodeId>& other);  ///< Undoes partition().
  void isolate(NodeId node);                         ///< From everybody, both ways, until heal().
  void clog(NodeId from, NodeId to, Duration time);  ///< A cut that mends itself.
  void stall(NodeId node, Duration time);            ///< Nothing gets in or out for a while.
  /// As a stateful firewall: drops both directions of the connections that `from` dials to `to`.
  /// Those that `to` dials still work.
  void filter(NodeId from, NodeId to, Duration time);
  /// Adds half of `time` to each direction, whatever its quality.
  void set_round_trip(NodeId a, NodeId b, Duration time);
  void set_quality(NodeId from, NodeId to, LinkQuality quality);
  void set_quality(LinkQuality quality);       ///< Of all links, also those set apart.
  void break_connections(NodeId a, NodeId b);  ///< As a firewall does that sends resets.
  /// No cuts, clogs, filters or added delays; all links of the quality in the options, without
  /// noise.
  void heal();

  // Sites and their links are no faults: heal() keeps them.
  void set_site(NodeId machine, Site site) { sites_[machine] = site; }
  Site site_of(NodeId machine) const;
  void set_site_link(Site from, Site to, SiteLink link) { site_links_[{from, to}].link = link; }
  /// Cuts one direction between all machines of two sites, also those that are placed later, for
  /// `time` or until mend_sites() or heal().
  void cut_sites(Site from, Site to, Duration time = Duration::max());
  void mend_sites(Site from, Site to);
  /// Limits one direction between two sites to `bytes_per_second` (not 0), for `time` or until
  /// heal(). Frames that are under way keep their time of arrival.
  void narrow_sites(Site from, Site to, std::uint64_t bytes_per_second, Duration time);

  Traffic traffic(NodeId from, NodeId to) const;
  Traffic site_traffic(Site from, Site to) const;
  /// Sees every frame and Hello when it is sent. It must not call the network.
  using Tap = std::function<void(NodeId from, NodeId to, PeerLane lane, std::string_view bytes)>;
  void set_tap(Tap tap) { tap_ = std::move(tap); }

  bool blocked(NodeId from, NodeId to) const;
  /// Whether a connection that `from` dials to `to` carries frames both ways.
  bool connects(NodeId from, NodeId to) const;
  const NetworkOptions& options() const { return options_; }
  /// Of all frames that were sent so far, by anybody.
  std::uint64_t bytes_sent() const { return bytes_sent_; }

  /// The host name of a machine, by which others dial it.
  void set_name(const std::string& host, NodeId node) { names_[host] = node; }

  // For endpoints.
  EndpointId attach(NodeId node, Endpoint& endpoint);
  void listen(EndpointId endpoint, Accepts what) { endpoints_.at(endpoint).accepts = what; }
  /// The process ended: its peers are told so, as a kernel does.
  void detach(EndpointId endpoint);
  /// The machine is gone: nobody is told anything. Until a process of `node` attaches again, those
  /// who dial wait for nothing.
  void lose_power(NodeId node);
  /// What decides which loop of the peer gets a connection, as its Hello does in production.
  struct Target {
    PeerLane lane = PeerLane::foreground;
    std::uint8_t loop_position = 0;
  };
  /// `ticket` names the attempt in the answer.
  void dial(EndpointId from, const std::string& host, Target target, std::uint64_t ticket);
  void send(ConnectionId connection, EndpointId from, std::string bytes);
  /// Breaks it once the other side has what was sent before.
  void finish(ConnectionId connection, EndpointId from);
  void reset(ConnectionId connection);
  /// Byte counts of a connection, as the end that dialled sees them. A frame crosses at an even
  /// pace from when the one before it has arrived.
  struct Offsets {
    std::uint64_t sent = 0;
    std::uint64_t delivered = 0;  ///< Of `sent`.
    std::uint64_t received = 0;
  };
  /// All zero if the connection has ended.
  Offsets offsets(ConnectionId connection) const;

 private:
  struct Attached {
    NodeId node;
    Endpoint* endpoint;
    Accepts accepts = Accepts::nothing;
  };
  struct Crossing {
    Instant begin, end;
    std::size_t size;
  };
  struct Way {
    std::uint64_t crossed(Instant now) const;

    std::uint64_t sent = 0, arrived = 0;  // bytes
    std::deque<Crossing> crossing;
    Instant last_arrival{};
    std::deque<std::string> stalled;
  };
  struct Connection {
    EndpointId ends[2];  ///< Who dialled, who was dialled; 0: is gone.
    NodeId nodes[2];
    Way ways[2];  ///< To ends[0], to ends[1].
    Instant silent_since = Instant::max();
    bool half_dead = false;  ///< One end lost power.
    PeerLane lane = PeerLane::foreground;
  };
  struct SiteWay {
    SiteLink link;
    Instant busy_until{};
    Instant cut_until{};
    Instant narrow_until{};
    std::uint64_t narrow_rate = 0;
  };
  struct Late {  // what outlived its connection
    ConnectionId id;
    EndpointId to;
    NodeId from, to_node;
    std::deque<std::string> frames;
  };

  template <class Event>
  void at(Instant due, Event event);
  const LinkQuality& quality(NodeId from, NodeId to) const;
  bool filtered(NodeId from, NodeId to) const;
  bool blocked_towards(const Connection& connection, int end) const;
  Duration delay(NodeId from, NodeId to, std::size_t size);
  Duration queueing_time(NodeId from, NodeId to, PeerLane lane, std::size_t size);
  Endpoint* find(EndpointId id);
  EndpointId listener(NodeId node, Target target);
  void connect(EndpointId from, NodeId peer, Target target, std::uint64_t ticket);
  void establish(EndpointId from, NodeId peer, Target target, std::uint64_t ticket);
  void send_end(ConnectionId id, Connection& connection, int end);
  void arrive(ConnectionId id, int end, std::string bytes);
  void drain(ConnectionId id, int end);
  void drain_late();
  void deliver(ConnectionId id, EndpointId to, NodeId from, std::string bytes);
  void break_now(ConnectionId id);
  void roads_changed();
  void watch(ConnectionId id, Connection& connection);

  Scheduler& scheduler_;
  Life life_;
  SeededRandom random_;
  NetworkOptions options_;

  std::set<std::pair<NodeId, NodeId>> cuts_;
  std::set<NodeId> isolated_;
  std::map<std::pair<NodeId, NodeId>, Instant> clogged_until_;
  std::map<NodeId, Instant> stalled_until_;
  std::map<std::pair<NodeId, NodeId>, Instant> filtered_until_;
  std::map<std::pair<NodeId, NodeId>, Duration> added_delays_;
  std::map<std::pair<NodeId, NodeId>, LinkQuality> qualities_;
  std::map<NodeId, Site> sites_;
  std::map<std::pair<Site, Site>, SiteWay> site_links_;
  std::map<std::pair<NodeId, NodeId>, Traffic> traffic_;
  Tap tap_;
  std::set<NodeId> powerless_;
  std::map<std::string, NodeId> names_;

  std::uint64_t last_id_ = 0;
  std::uint64_t bytes_sent_ = 0;
  std::map<EndpointId, Attached> endpoints_;
  std::map<ConnectionId, Connection> connections_;
  std::vector<Late> late_;
};

}  // namespace ouro::sim
