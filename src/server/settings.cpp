#include "server/settings.hpp"

#include "server/identity_config.hpp"
#include "server/span_export.hpp"
#include "server/tls/tls_settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace ouro::server {
namespace {

using Kind = Setting::Kind;

std::optional<std::int64_t> number_in(const std::string& text) {
  std::int64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
  return value;
}

template <class Value>
void assign(Value& into, const std::string& text) {
  if constexpr (std::is_same_v<Value, std::string>)
    into = text;
  else if constexpr (std::is_same_v<Value, bool>)
    into = text == "true";
  else
    into = static_cast<Value>(number_in(text).value_or(0));
}

template <class Value>
void assign(std::optional<Value>& into, const std::string& text) {
  assign(into.emplace(), text);
}

template <class Value>
std::string text_of(const Value& value) {
  return fmt::format("{}", value);
}

template <class Value>
std::string text_of(const std::optional<Value>& value) {
  return value ? text_of(*value) : std::string();
}

/// A setting that is one member of the configuration.
template <auto Member>
constexpr Setting plain(Setting setting) {
  setting.set = [](Config& config, const std::string& text) { assign(config.*Member, text); };
  setting.show = [](const Config& config) { return text_of(config.*Member); };
  return setting;
}

/// The same of the node's own description.
template <auto Member>
constexpr Setting own(Setting setting) {
  setting.alone = true;
  setting.set = [](Config& config, const std::string& text) { assign(config.alone.*Member, text); };
  setting.show = [](const Config& config) { return text_of(config.node().*Member); };
  return setting;
}

void set_join(Config& config, const std::string& text) {
  config.join.clear();
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t comma = std::min(text.find(',', at), text.size());
    if (const auto place = parse_peer_place(text.substr(at, comma - at)))
      config.join.push_back(*place);
    at = comma + 1;
  }
}

template <auto Member>
void set_names(Config& config, const std::string& text) {
  (config.*Member).clear();
  for (std::size_t at = 0; at < text.size(); at = std::min(text.find(',', at), text.size()) + 1)
    (config.*Member).push_back(text.substr(at, text.find(',', at) - at));
}

template <auto Member>
std::string show_names(const Config& config) {
  std::string text;
  for (const std::string& name : config.*Member) text += (text.empty() ? "" : ",") + name;
  return text;
}

std::string show_join(const Config& config) {
  std::string text;
  for (const PeerPlace& place : config.join) text += (text.empty() ? "" : ",") + place_text(place);
  return text;
}

using Node = cluster::Node;

constexpr std::array table{
    plain<&Config::data_dir>({.name = "data_dir",
                              .value = "DIR",
                              .help = "Data directory. Other users are denied access to it."}),
    own<&Node::http_port>({.name = "http_port",
                           .kind = Kind::number,
                           .least = 1,
                           .most = 65535,
                           .help = "Port on which this node listens for HTTP clients."}),
    own<&Node::peer_port>({.name = "peer_port",
                           .kind = Kind::number,
                           .least = 1,
                           .most = 65535,
                           .help = "Port on which this node listens for peers."}),
    plain<&Config::bind>(
        {.name = "bind",
         .value = "ADDRESS",
         .help = "Local address to listen on. If empty, the node's host or 127.0.0.1."}),
    plain<&Config::insecure>({.name = "insecure",
                              .kind = Kind::truth,
                              .help = "Allow listening on addresses that other machines can reach "
                                      "without requiring TLS and authentication."}),
    Setting{.name = "join",
            .kind = Kind::places,
            .value = "HOST:PEERPORT",
            .help = "Members of the cluster to join, each as HOST:PEERPORT.",
            .alone = true,
            .set = set_join,
            .show = show_join},
    plain<&Config::bootstrap_expect>(
        {.name = "bootstrap_expect",
         .kind = Kind::number,
         .least = 1,
         .most = 64,
         .help = "Bootstrap a cluster once exactly this many empty nodes, this one included, "
                 "respond at the join addresses. If not set, the node only joins.",
         .alone = true}),
    plain<&Config::require_all_founders>(
        {.name = "require_all_founders",
         .kind = Kind::truth,
         .help = "With [[node]] tables, bootstrap the cluster only when all of them respond. If "
                 "false, a majority is enough."}),
    plain<&Config::autopilot>({.name = "autopilot",
                               .kind = Kind::truth,
                               .help = "Bootstrap the cluster with the autopilot on. All initial "
                                       "members need it; implies require_all_founders."}),
    Setting{.name = "upgrade_without",
            .kind = Kind::list,
            .value = "NAME",
            .help = "Members that are gone for good. An upgrade that waits only for them declares "
                    "them lost.",
            .set = set_names<&Config::upgrade_without>,
            .show = show_names<&Config::upgrade_without>},
    plain<&Config::accept_data_loss>(
        {.name = "accept_data_loss",
         .kind = Kind::truth,
         .help =
             "Apply upgrade_without even if acknowledged writes may exist only on those members."}),
    Setting{
        .name = "http_names",
        .kind = Kind::list,
        .value = "NAME",
        .flag = "--http-name",
        .help = "Host names, besides the node's address, that clients may use; \"*\" allows any.",
        .live = true,
        .set = set_names<&Config::http_names>,
        .show = show_names<&Config::http_names>},
    Setting{.name = "cors_origins",
            .kind = Kind::list,
            .value = "ORIGIN",
            .flag = "--cors-origin",
            .help = "Origins of web pages that may call this node, such as https://app.example.",
            .live = true,
            .set = set_names<&Config::cors_origins>,
            .show = show_names<&Config::cors_origins>},
    plain<&Config::auth>({.name = "auth",
                          .words = "off permissive required",
                          .help = "Whether clients must authenticate; permissive checks "
                                  "credentials but also serves requests without any.",
                          .live = true}),
    plain<&Config::admin_token_file>(
        {.name = "admin_token_file",
         .value = "FILE",
         .help = "File with a token, or its digest, that the node enrolls once for the user admin.",
         .live = true}),
    plain<&Config::auth_max_staleness_seconds>(
        {.name = "auth_max_staleness_seconds",
         .kind = Kind::number,
         .least = 0,
         .most = 31'536'000,
         .help = "Refuse credentials after this long without contact to the metadata leader; 0 "
                 "for no limit.",
         .live = true,
         .acts_if_given = true}),
    plain<&Config::audit_output>(
        {.name = "audit_output",
         .words = "files stdout",
         .help = "Where the audit log goes: files in audit_dir, or standard output."}),
    plain<&Config::audit_dir>(
        {.name = "audit_dir",
         .value = "DIR",
         .help = "Directory of this node's audit log. If empty, audit in the data directory."}),
    plain<&Config::audit_max_mib>({.name = "audit_max_mib",
                                   .kind = Kind::number,
                                   .least = 1,
                                   .most = 1 << 20,
                                   .help = "Size in MiB of all audit files together.",
                                   .live = true}),
    Setting{.name = "audit_buckets",
            .kind = Kind::list,
            .value = "BUCKET",
            .help = "Buckets whose data access is written to the audit log; \"*\" for all.",
            .live = true,
            .set = set_names<&Config::audit_buckets>,
            .show = show_names<&Config::audit_buckets>},
    plain<&Config::audit_key_names>(
        {.name = "audit_key_names",
         .kind = Kind::truth,
         .help = "Write key names to the audit log, which is not encrypted, instead of hashes.",
         .live = true}),
    plain<&Config::record_aws_settings>(
        {.name = "record_aws_settings",
         .kind = Kind::truth,
         .help = "Set aws_settings=record on the buckets that CreateTable creates."}),
    plain<&Config::no_fair_pacing>(
        {.name = "no_fair_pacing",
         .kind = Kind::truth,
         .help = "Let event loops run requests as they arrive, not fairly by user or bucket.",
         .live = true}),
    plain<&Config::read_only>({.name = "read_only",
                               .kind = Kind::truth,
                               .help = "Reject client requests that modify data or the cluster.",
                               .live = true}),
    own<&Node::name>(
        {.name = "name", .value = "NAME", .help = "Node name. If empty, the cluster assigns one."}),
    Setting{.name = "region",
            .value = "REGION",
            .help = "Region of the node, which cannot change later. If empty, a new node joins the "
                    "cluster's first region, and is rejected if it joins through a member of "
                    "another.",
            .alone = true,
            .set = [](Config& config, const std::string& text) { config.alone_region = text; },
            .show = [](const Config& config) { return config.region(); }},
    own<&Node::zone>({.name = "zone",
                      .value = "ZONE",
                      .help = "Failure domain of the node, such as a rack or a room."}),
    own<&Node::weight>(
        {.name = "weight",
         .kind = Kind::number,
         .least = 0,
         .most = 65535,
         .help = "The node's share of the data, relative to the weights of the other nodes in its "
                 "region. With several regions, 0 makes it a metadata voter without data."}),
    own<&Node::host>(
        {.name = "advertise",
         .value = "HOST",
         .help = "Host at which other nodes reach this node. If empty, the listen address."}),
    Setting{.name = "peer_address_map",
            .kind = Kind::list,
            .value = "HOST:PORT=HOST:PORT",
            .help = "Entries ADVERTISED=DIALED, each side HOST:PEERPORT, for peers that this node "
                    "reaches through NAT or a tunnel.",
            .set = set_names<&Config::peer_address_map>,
            .show = show_names<&Config::peer_address_map>},
    plain<&Config::loops>(
        {.name = "loops",
         .kind = Kind::number,
         .least = 1,
         .most = 256,
         .help = "Number of event loops. If not set, one per CPU that the "
                 "affinity mask and the cgroup allow, as far as they fit its memory limit."}),
    plain<&Config::memory_mib>(
        {.name = "memory_mib",
         .kind = Kind::number,
         .least = 1,
         .most = 1 << 20,
         .help =
             "Memory of the storage engine in MiB; the default is lowered to fit a cgroup limit."}),
    plain<&Config::memtable_mib>(
        {.name = "memtable_mib",
         .kind = Kind::number,
         .least = 1,
         .most = 1 << 12,
         .help = "Size in MiB at which a memtable is flushed; counts toward memory_mib."}),
    plain<&Config::read_threads>(
        {.name = "read_threads",
         .kind = Kind::number,
         .least = 1,
         .most = 256,
         .help = "Threads for reads that wait for the disk. If not set, four per event loop, from "
                 "8 to 64."}),
    plain<&Config::compaction_threads>(
        {.name = "compaction_threads",
         .kind = Kind::number,
         .least = 1,
         .most = 64,
         .help = "Threads that compact while compaction is behind. If not set, one per two event "
                 "loops, from 2 to 16."}),
    plain<&Config::encryption_key_file>(
        {.name = "encryption_key_file",
         .value = "FILE",
         .help = "File with the master keys for encryption at rest. A reload reads it again."}),
    plain<&Config::encryption_key_command>(
        {.name = "encryption_key_command",
         .value = "COMMAND",
         .help = "Command that prints the master keys, instead of a key file. It runs without a "
                 "shell."}),
    plain<&Config::scrub_mib_per_second>(
        {.name = "scrub_mib_per_second",
         .kind = Kind::number,
         .least = 0,
         .most = 1 << 12,
         .help = "Rate in MiB/s of the background scan for disk corruption; 0 disables it.",
         .live = true}),
    plain<&Config::scrub_period_hours>({.name = "scrub_period_hours",
                                        .kind = Kind::number,
                                        .least = 0,
                                        .most = 8760,
                                        .help = "Hours from one round of the disk and replica "
                                                "scrubs to the next; 0 runs them only on request.",
                                        .live = true}),
    plain<&Config::transfer_mib_per_second>(
        {.name = "transfer_mib_per_second",
         .kind = Kind::number,
         .least = 0,
         .most = 1 << 12,
         .help = "Rate limit in MiB/s for arc and shard transfers, per event loop; 0 for no limit.",
         .live = true}),
    plain<&Config::region_mib_per_second>(
        {.name = "region_mib_per_second",
         .kind = Kind::number,
         .least = 0,
         .most = 1 << 12,
         .help = "Rate limit in MiB/s for the transfers and repairs that this node requests from "
                 "each other region; 0 for no limit.",
         .live = true}),
    plain<&Config::dot_log_mib>({.name = "dot_log_mib",
                                 .kind = Kind::number,
                                 .least = 1,
                                 .most = 1 << 20,
                                 .help = "Size in MiB of the log from which absent replicas catch "
                                         "up; beyond it they compare whole arcs."}),
    plain<&Config::background_priority>(
        {.name = "background_priority",
         .words = "latency balanced recovery",
         .help = "Whether hint delivery, repair and transfers favor client latency or recovery "
                 "speed.",
         .live = true}),
    plain<&Config::drain_seconds>(
        {.name = "drain_seconds",
         .kind = Kind::number,
         .least = 0,
         .most = 3600,
         .help = "Seconds that requests in progress may take to finish at shutdown.",
         .live = true}),
    plain<&Config::log_level>({.name = "log_level",
                               .words = "trace debug info warn error off",
                               .help = "Minimum level of the messages that are logged.",
                               .live = true}),
    plain<&Config::log_format>({.name = "log_format",
                                .words = "logfmt json",
                                .help = "Format of log lines.",
                                .live = true}),
    plain<&Config::slow_request_ms>(
        {.name = "slow_request_ms",
         .kind = Kind::number,
         .least = 0,
         .most = 3'600'000,
         .help = "Log data requests slower than this many milliseconds; 0 disables it.",
         .live = true}),
    plain<&Config::trace_endpoint>(
        {.name = "trace_endpoint",
         .kind = Kind::collector,
         .value = "URL",
         .help = "OTLP/HTTP collector for traces, such as http://127.0.0.1:4318. If empty, traces "
                 "are not exported.",
         .live = true}),
    plain<&Config::trace_ca_file>(
        {.name = "trace_ca_file",
         .value = "FILE",
         .help = "CAs that verify an https trace_endpoint. If empty, the system's CAs are used.",
         .live = true}),
    plain<&Config::trace_one_in>({.name = "trace_one_in",
                                  .kind = Kind::number,
                                  .least = 0,
                                  .most = 1'000'000'000,
                                  .help = "Trace one in this many requests that have no "
                                          "traceparent header; 0 traces none of them.",
                                  .live = true}),
};

std::string listed(std::string_view words) {
  std::string text(words);
  const std::size_t last = text.rfind(' ');
  for (std::size_t at = text.find(' '); at != text.npos && at != last; at = text.find(' ', at + 2))
    text.replace(at, 1, ", ");
  const std::size_t end = text.rfind(' ');
  return end == text.npos ? text : text.replace(end, 1, " or ");
}

bool has_word(std::string_view words, std::string_view word) {
  return (" " + std::string(words) + " ").find(" " + std::string(word) + " ") != std::string::npos;
}

/// What a value of the setting must be; empty if `text` is one.
std::string problem_with(const Setting& setting, const std::string& text) {
  switch (setting.kind) {
    case Kind::number: {
      const auto number = number_in(text);
      if (number && *number >= setting.least && *number <= setting.most) return {};
      return fmt::format("must be a number from {} to {}", setting.least, setting.most);
    }
    case Kind::truth:
      return text == "true" || text == "false" ? "" : "must be true or false";
    case Kind::list:
      return {};
    case Kind::places:
      for (std::size_t at = 0; at < text.size(); at = std::min(text.find(',', at), text.size()) + 1)
        if (const auto place = parse_peer_place(text.substr(at, text.find(',', at) - at)); !place)
          return "entry " + place.error().message;
      return {};
    case Kind::collector:
      if (const auto collector = parse_collector(text); !collector)
        return collector.error().message;
      return {};
    case Kind::text:
      break;
  }
  if (setting.words.empty() || has_word(setting.words, text)) return {};
  return "must be " + listed(setting.words);
}

/// Kubernetes gives every pod a variable NAME_PORT=tcp://10.0.0.11:7170 for each Service in its
/// namespace, so a Service named ouro-peer sets OURO_PEER_PORT.
bool is_service_link(const Setting& setting, std::string_view text) {
  return setting.name.ends_with("_port") &&
         (text.starts_with("tcp://") || text.starts_with("udp://") || text.starts_with("sctp://"));
}

}  // namespace

std::span<const Setting> settings() {
  static const std::vector<Setting> all = [] {
    std::vector<Setting> joined(table.begin(), table.end());
    joined.insert(joined.end(), tls_settings().begin(), tls_settings().end());
    joined.insert(joined.end(), identity_table().begin(), identity_table().end());
    return joined;
  }();
  return all;
}

const Setting* setting_named(std::string_view name) {
  const std::span<const Setting> all = settings();
  const auto at = std::ranges::find(all, name, &Setting::name);
  return at != all.end() ? &*at : nullptr;
}

Status apply(Config& config, const Setting& setting, const std::string& text, Origin origin) {
  if (const std::string problem = problem_with(setting, text); !problem.empty())
    return Error{ErrorCode::invalid_argument, std::string(setting.name) + " " + problem};
  setting.set(config, text);
  config.origins[std::string(setting.name)] = origin;
  return {};
}

bool is_given(const Config& config, std::string_view name) {
  const auto origin = config.origins.find(name);
  return origin != config.origins.end() && origin->second != Origin::standard;
}

Status apply_environment(Config& config,
                         const std::function<std::string(const std::string&)>& value_of) {
  for (const Setting& setting : settings()) {
    if (setting.alone && config.founds()) continue;  // its [[node]] table says it
    const std::string text = value_of(environment_name(setting));
    if (text.empty() || is_service_link(setting, text)) continue;
    const Status applied = apply(config, setting, text, Origin::environment);
    if (!applied)
      return Error{applied.error().code,
                   environment_name(setting) + ": " + applied.error().message};
  }
  return {};
}

std::string environment_name(const Setting& setting) {
  std::string name = "OURO_";
  for (const char c : setting.name) name += c >= 'a' && c <= 'z' ? static_cast<char>(c - 32) : c;
  return name;
}

std::string flag_name(const Setting& setting) {
  if (!setting.flag.empty()) return std::string(setting.flag);
  std::string name = "--" + std::string(setting.name);
  std::ranges::replace(name, '_', '-');
  return name;
}

}  // namespace ouro::server
