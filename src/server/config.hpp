// What does a configuration file say?
//
// Pure: text in, values out. Keys that are unknown are refused, for a misspelt setting that is
// ignored costs more than a start that fails.
#pragma once

#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "security/settings.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::server {

/// Where a member of a cluster listens for other nodes.
struct PeerPlace {
  std::string host;
  std::uint16_t port = 7170;

  bool operator==(const PeerPlace&) const = default;
};

/// Which of the ways to say a setting said it; the later the stronger.
enum class Origin : std::uint8_t { standard, file, environment, flag };
std::string_view name(Origin origin);

/// With the usual ports.
cluster::Node default_node();

/// The settings jwt_* of one issuer.
struct JwtConfig {
  std::string issuer, audience, audience_claim = "aud";
  std::string jwks, jwks_ca_file, jwks_token_file;
  std::string user_claim = "sub", users;
  std::string role_claim = "groups", roles;
  bool escape_users = false, split_role_claim = false;
  std::size_t max_kib = 8;

  bool operator==(const JwtConfig&) const = default;
};

/// All that `ouro serve` can be told. Each setting is described in server/settings.hpp. What is
/// absent keeps its default.
struct Config {
  /// Of [cluster] and the [[node]] tables: the cluster that this node is a founder of. No nodes: it
  /// joins one, or did so before.
  cluster::Settings cluster;
  std::string self;  ///< The name of this node among them.
  /// Of a node that no [[node]] table describes; the id is 0, an empty name is chosen by the
  /// cluster, an empty host is the address that is bound.
  cluster::Node alone = default_node();
  std::string alone_region;                  ///< The region of `alone`. Empty: the cluster's first.
  std::vector<PeerPlace> join;               ///< Members to ask to be let in.
  std::optional<unsigned> bootstrap_expect;  ///< Found a cluster of this many nodes from `join`.
  bool require_all_founders = true;          ///< Of the [[node]] tables, instead of a majority.
  bool autopilot = false;                    ///< Of a cluster that this node bootstraps.
  std::vector<std::string> peer_address_map;  ///< See server/address_map.hpp.
  std::string data_dir = "./ouro-data";
  std::optional<std::string> bind;  ///< An address of this machine; default: the node's host.
  /// By which clients call it, besides its address and its host; "*": any.
  std::vector<std::string> http_names;
  /// The origins of web pages that may call it.
  std::vector<std::string> cors_origins;
  bool insecure = false;     ///< Other addresses than loopback are accepted.
  std::string auth = "off";  ///< "off", "permissive" or "required".
  std::string admin_token_file;
  std::string admin_token;  ///< What that file held when it was read. No setting: never shown.
  std::size_t auth_max_staleness_seconds = security::default_max_staleness.count();
  std::string certificate_users;  ///< For this and the next two see server/identity_config.hpp.
  JwtConfig jwt;
  std::map<std::string, JwtConfig> issuers;  ///< Of the tables [issuers.NAME].
  std::string audit_output = "files";
  std::string audit_dir;
  std::size_t audit_max_mib = 256;
  std::vector<std::string> audit_buckets;
  bool audit_key_names = false;
  bool no_fair_pacing = false;               ///< Heavy tenants are never slowed down.
  std::vector<std::string> upgrade_without;  ///< See node::UpgradeOptions.
  bool accept_data_loss = false;
  bool record_aws_settings = false;  ///< In the buckets that CreateTable creates.
  bool read_only = false;            ///< Clients may look, and change nothing.
  std::optional<std::size_t> loops;  ///< Event loops; default: one per core.
  std::string log_level = "info";
  std::size_t memory_mib = 512;
  std::size_t memtable_mib = 64;
  std::optional<std::size_t> read_threads;        ///< Default: see storage_threads().
  std::optional<std::size_t> compaction_threads;  ///< Likewise.
  std::string encryption_key_file;     ///< At most one of the two; neither: no encryption at rest.
  std::string encryption_key_command;  ///< Prints what the key file would contain.
  std::size_t scrub_mib_per_second = 8;  ///< 0: what is on disk is not read over for damage.
  std::size_t scrub_period_hours = 168;
  std::size_t transfer_mib_per_second = 32;  ///< 0: as fast as it goes.
  std::size_t region_mib_per_second = 0;     ///< 0: no limit.
  std::size_t dot_log_mib = 256;
  std::string background_priority = "balanced";
  std::size_t drain_seconds = 5;
  std::string log_format = "logfmt";
  std::size_t slow_request_ms = 1000;  ///< 0: nothing is logged for being slow.
  std::string trace_endpoint;          ///< Empty: traces go nowhere.
  std::string trace_ca_file;
  std::uint32_t trace_one_in = 1000;
  std::string security_dir;  ///< For this and the next three lines see server/tls/tls_settings.hpp.
  std::string http_tls = "auto", peer_tls = "auto";
  std::string tls_cert_file, tls_key_file, client_ca_file;
  std::string peer_ca_file, peer_san, peer_cert_file, peer_key_file;
  /// By setting; those that are absent have their default.
  std::map<std::string, Origin, std::less<>> origins;

  bool founds() const { return !cluster.nodes.empty(); }
  /// How this node is described to others.
  const cluster::Node& node() const;
  /// The name of this node's region; empty if none is configured.
  std::string region() const;
};

/// Puts `node`, which is or will be one of `settings.nodes`, into the region `name`. An empty name
/// leaves it in the default region.
void set_region(cluster::Settings& settings, cluster::Node& node, const std::string& name);

/// A file without [cluster], [[node]] and self describes this node alone. Errors: invalid_argument,
/// with `file`, the line and what to write instead.
Result<Config> parse_config(std::string_view text, const std::string& file);

/// A configuration file that parse_config() reads back to the same values.
std::string render_config(const Config& config);

/// The same for a file that has [cluster] and [[node]] only: a cluster without the view of one of
/// its nodes.
Result<cluster::Settings> parse_cluster(std::string_view text, const std::string& file);
std::string render_cluster(const cluster::Settings& settings);

/// 1 to 16 hexadecimal digits, as cluster ids and seeds are written.
std::optional<std::uint64_t> parse_hex(std::string_view text);

/// "HOST:PORT", "[::1]:PORT" or "HOST", for which the port is 7170. Error invalid_argument.
Result<PeerPlace> parse_peer_place(const std::string& text);

/// "10.0.0.1:7170", "[::1]:7170"
std::string place_text(const PeerPlace& place);

/// A string as TOML writes it, with its quotes.
std::string toml_quoted(std::string_view text);

/// True for addresses that stand for all of a machine's, and that nobody can dial.
bool is_wildcard(std::string_view host);

}  // namespace ouro::server
