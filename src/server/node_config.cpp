#include "server/node_config.hpp"

#include "server/access_config.hpp"
#include "server/identity_config.hpp"
#include "server/settings.hpp"
#include "server/tls/tls_settings.hpp"

#include <chrono>

namespace ouro::server {

node::NodeConfig node_config(const Config& config) {
  const cluster::Node& self = config.node();
  node::NodeConfig made;
  made.directory = config.data_dir;
  if (config.founds()) {
    made.founding = config.cluster;
    made.self = self.id;
  }
  for (const PeerPlace& place : config.join) made.seeds.push_back({place.host, place.port});
  made.require_all_founders = config.require_all_founders;
  made.autopilot = config.autopilot;
  made.bootstrap_expect = config.bootstrap_expect.value_or(0);
  made.name = self.name;
  made.zone = self.zone;
  made.region = config.region();
  made.weight = self.weight;
  made.host = self.host;
  made.http_port = self.http_port;
  made.https = http_tls_mode(config) != TlsMode::off;
  made.http_names = config.http_names;
  made.no_fair_pacing = config.no_fair_pacing;
  made.upgrade = {config.upgrade_without, config.accept_data_loss};
  made.record_aws_settings = config.record_aws_settings;
  made.peer_port = self.peer_port;
  made.memory_bytes = config.memory_mib << 20;
  made.memtable_bytes = config.memtable_mib << 20;
  made.scrub_bytes_per_second = config.scrub_mib_per_second << 20;
  made.scrub.period = std::chrono::hours(config.scrub_period_hours);
  made.transfer_bytes_per_second = config.transfer_mib_per_second << 20;
  made.region_bytes_per_second = config.region_mib_per_second << 20;
  made.repair.log_bytes = config.dot_log_mib << 20;
  if (config.background_priority == "latency")
    made.background_priority = kv::BackgroundPriority::latency;
  if (config.background_priority == "recovery")
    made.background_priority = kv::BackgroundPriority::recovery;
  made.access = access_settings(config);
  made.identity = *identity_settings(config);  // settle_config() has checked them
  made.settings = settings_json(config);
  made.slow_request = std::chrono::milliseconds(config.slow_request_ms);
  return made;
}

}  // namespace ouro::server
