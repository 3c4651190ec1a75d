#include "server/config.hpp"

#include "base/address_text.hpp"
#include "base/suggest.hpp"
#include "base/text.hpp"
#include "server/identity_config.hpp"
#include "server/settings.hpp"

#include <fmt/format.h>
#include <toml++/toml.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <limits>
#include <span>
#include <system_error>
#include <utility>

namespace ouro::server {
namespace {

/// Beside the settings of server/settings.hpp; a file that has one of them lists the members.
constexpr std::array<std::string_view, 3> founder_keys{"self", "node", "cluster"};
constexpr std::span<const std::string_view> cluster_file_keys = std::span(founder_keys).last<2>();
constexpr std::array<std::string_view, 6> cluster_keys{"id", "seed", "arcs", "n", "r", "w"};
constexpr std::array<std::string_view, 8> node_keys{"id",        "name", "host",   "http_port",
                                                    "peer_port", "zone", "weight", "region"};
/// Reads a table key by key and remembers the first thing that was wrong.
class TableReader {
 public:
  TableReader(const toml::table& table, const std::string& file) : table_(table), file_(file) {}

  void expect(std::span<const std::string_view> known) {
    for (const auto& [key, value] : table_) {
      if (std::ranges::find(known, key.str()) != known.end()) continue;
      fail(value.source(),
           fmt::format("unknown key \"{}\"{}", key.str(), suggestion(key.str(), known)));
    }
  }

  void read(std::string_view key, std::string& into) {
    if (const toml::node* node = table_.get(key)) {
      if (const auto text = node->value_exact<std::string>())
        into = *text;
      else
        fail(node->source(), fmt::format("{} must be a string in quotes", key));
    }
  }

  void read(std::string_view key, bool& into) {
    if (const toml::node* node = table_.get(key)) {
      if (const auto value = node->value_exact<bool>())
        into = *value;
      else
        fail(node->source(), fmt::format("{} must be true or false", key));
    }
  }

  template <class Integer>
  void read_number(std::string_view key, Integer& into, std::int64_t least, std::int64_t most) {
    if (const toml::node* node = table_.get(key)) {
      const auto value = node->value_exact<std::int64_t>();
      if (value && *value >= least && *value <= most)
        into = static_cast<Integer>(*value);
      else
        fail(node->source(), fmt::format("{} must be a number from {} to {}", key, least, most));
    }
  }

  void read_hex(std::string_view key, std::uint64_t& into) {
    if (const toml::node* node = table_.get(key)) {
      const auto text = node->value_exact<std::string>();
      const auto value = text ? parse_hex(*text) : std::nullopt;
      if (value)
        into = *value;
      else
        fail(node->source(),
             fmt::format("{} must be 1 to 16 hexadecimal digits in quotes, such as \"1f\"", key));
    }
  }

  void require(std::string_view key) {
    if (table_.get(key) == nullptr) fail(table_.source(), fmt::format("missing key \"{}\"", key));
  }

  void fail(const toml::source_region& where, std::string what) {
    if (!error_)
      error_ = Error{ErrorCode::invalid_argument,
                     fmt::format("{} line {}: {}", file_, where.begin.line, what)};
  }

  const std::optional<Error>& error() const { return error_; }

 private:
  const toml::table& table_;
  const std::string& file_;
  std::optional<Error> error_;
};

std::optional<Error> read_cluster(const toml::table& root, const std::string& file,
                                  cluster::Settings& settings) {
  const toml::table* table = root["cluster"].as_table();
  if (table == nullptr)
    return Error{ErrorCode::invalid_argument, file + ": missing table [cluster]"};
  TableReader reader(*table, file);
  reader.expect(cluster_keys);
  reader.require("id");
  reader.read_hex("id", settings.cluster);
  reader.read_hex("seed", settings.hash_seed);
  reader.read_number("arcs", settings.arcs, 1, ring::arc_count_max);
  reader.read_number("n", settings.defaults.n, 1, 7);
  reader.read_number("r", settings.defaults.r, 0, 7);
  reader.read_number("w", settings.defaults.w, 0, 7);
  return reader.error();
}

std::optional<Error> read_node(const toml::table& table, const std::string& file,
                               cluster::Settings& settings, cluster::Node& node) {
  std::uint32_t id = 0;
  std::string region;
  TableReader reader(table, file);
  reader.expect(node_keys);
  for (const std::string_view key : {"id", "name", "host"}) reader.require(key);
  reader.read_number("id", id, 1, std::numeric_limits<std::uint32_t>::max());
  reader.read("name", node.name);
  reader.read("host", node.host);
  reader.read_number("http_port", node.http_port, 1, 65535);
  reader.read_number("peer_port", node.peer_port, 1, 65535);
  reader.read("zone", node.zone);
  reader.read_number("weight", node.weight, 0, 1000000);
  reader.read("region", region);
  set_region(settings, node, region);
  node.id = NodeId(id);
  return reader.error();
}

std::optional<Error> read_nodes(const toml::table& root, const std::string& file,
                                cluster::Settings& settings) {
  const toml::array* tables = root["node"].as_array();
  if (tables == nullptr || tables->empty())
    return Error{ErrorCode::invalid_argument,
                 file + ": no members are defined; add a [[node]] table for each"};
  for (const toml::node& entry : *tables) {
    const toml::table* table = entry.as_table();
    if (table == nullptr)
      return Error{ErrorCode::invalid_argument,
                   file + ": \"node\" must be an array of tables; write each member as [[node]]"};
    cluster::Node node;
    node.http_port = 7070;
    node.peer_port = 7170;
    if (auto error = read_node(*table, file, settings, node)) return error;
    settings.nodes.push_back(std::move(node));
  }
  return std::nullopt;
}

bool names_nodes(const toml::table& root) {
  return std::ranges::any_of(founder_keys,
                             [&root](std::string_view key) { return root.contains(key); });
}

/// A value of a file as a setting takes it from anywhere; nothing if it is of the wrong kind.
std::optional<std::string> text_of(const Setting& setting, const toml::node& value) {
  switch (setting.kind) {
    case Setting::Kind::text:
    case Setting::Kind::collector:
      return value.value_exact<std::string>();
    case Setting::Kind::number:
      if (const auto number = value.value_exact<std::int64_t>()) return std::to_string(*number);
      return std::nullopt;
    case Setting::Kind::truth:
      if (const auto truth = value.value_exact<bool>()) return *truth ? "true" : "false";
      return std::nullopt;
    case Setting::Kind::list:
    case Setting::Kind::places:
      break;
  }
  const toml::array* const entries = value.as_array();
  if (entries == nullptr || !std::all_of(entries->begin(), entries->end(),
                                         [](const toml::node& entry) { return entry.is_string(); }))
    return std::nullopt;
  std::string text;
  for (const toml::node& entry : *entries)
    text += (text.empty() ? "" : ",") + entry.value_or(std::string());
  return text;
}

std::string wrong_kind(const Setting& setting) {
  switch (setting.kind) {
    case Setting::Kind::text:
    case Setting::Kind::collector:
      return "must be a string in quotes";
    case Setting::Kind::number:
      return fmt::format("must be a number from {} to {}", setting.least, setting.most);
    case Setting::Kind::truth:
      return "must be true or false";
    case Setting::Kind::list:
      return "must be a list such as [\"db.example\"]";
    case Setting::Kind::places:
      break;
  }
  return "must be a list such as [\"10.0.0.1:7170\"]";
}

void read_setting(TableReader& reader, const Setting& setting, const toml::node& value,
                  bool lists_members, Config& config) {
  if (setting.alone && lists_members)
    return reader.fail(value.source(),
                       fmt::format("{} cannot be combined with [[node]] tables: to join a cluster, "
                                   "remove the tables; otherwise set this in the node's own table",
                                   setting.name));
  const std::optional<std::string> text = text_of(setting, value);
  if (!text)
    return reader.fail(value.source(), fmt::format("{} {}", setting.name, wrong_kind(setting)));
  const Status applied = apply(config, setting, *text, Origin::file);
  if (!applied) reader.fail(value.source(), applied.error().message);
}

/// The name becomes part of a file name, and of dotted keys.
bool is_issuer_name(std::string_view name) {
  return !name.empty() && name.size() <= 32 &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-") == name.npos;
}

std::optional<Error> read_issuers(const toml::table& root, const std::string& file,
                                  Config& config) {
  const toml::node* const issuers = root.get("issuers");
  if (issuers == nullptr) return std::nullopt;
  const auto malformed = [&](const toml::node& node) {
    TableReader reader(root, file);
    reader.fail(node.source(),
                "write each issuer as a table [issuers.NAME], whose name has up to 32 lower-case "
                "letters, digits, '_' and '-'");
    return reader.error();
  };
  if (!issuers->is_table()) return malformed(*issuers);
  std::vector<std::string_view> known;
  for (const Setting& setting : issuer_settings()) known.push_back(setting.name);
  for (const auto& [name, entry] : *issuers->as_table()) {
    const toml::table* const table = entry.as_table();
    if (table == nullptr || !is_issuer_name(name.str())) return malformed(entry);
    TableReader reader(*table, file);
    for (const auto& [key, value] : *table)
      if (setting_named(key.str()) != nullptr && std::ranges::count(known, key.str()) == 0)
        reader.fail(value.source(),
                    fmt::format("move {} above the first table of the file", key.str()));
    reader.expect(known);
    Config own;
    for (const Setting& setting : issuer_settings())
      if (const toml::node* const value = table->get(setting.name))
        read_setting(reader, setting, *value, false, own);
    if (reader.error()) return reader.error();
    config.issuers[std::string(name.str())] = std::move(own.jwt);
  }
  return std::nullopt;
}

std::optional<Error> read_top(const toml::table& root, const std::string& file, Config& config) {
  std::vector<std::string_view> known(founder_keys.begin(), founder_keys.end());
  known.emplace_back("issuers");
  for (const Setting& setting : settings()) known.push_back(setting.name);
  TableReader reader(root, file);
  reader.expect(known);
  const bool lists_members = names_nodes(root);
  for (const Setting& setting : settings())
    if (const toml::node* const value = root.get(setting.name))
      read_setting(reader, setting, *value, lists_members, config);
  if (lists_members) {
    reader.require("self");
    reader.read("self", config.self);
  }
  return reader.error();
}

std::string configured_region(const cluster::Settings& settings, const cluster::Node& node) {
  const auto named = settings.region_names.find(node.region);
  return named == settings.region_names.end() ? std::string() : named->second;
}

Error not_toml(const toml::parse_error& error, const std::string& file) {
  return Error{ErrorCode::invalid_argument,
               fmt::format("{} line {}: {}", file, error.source().begin.line, error.description())};
}

}  // namespace

std::string_view name(Origin origin) {
  constexpr std::array<std::string_view, 4> names{"default", "file", "environment", "flag"};
  return names.at(static_cast<std::size_t>(origin));
}

cluster::Node default_node() {
  cluster::Node node;
  node.http_port = 7070;
  node.peer_port = 7170;
  return node;
}

// A basic string; control characters are written by their number.
std::string toml_quoted(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\')
      out += '\\', out += c;
    else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f)
      out += fmt::format("\\u{:04x}", static_cast<unsigned>(c));
    else
      out += c;
  }
  return out + "\"";
}

std::string place_text(const PeerPlace& place) { return address_text(place.host, place.port); }

Result<Config> parse_config(std::string_view text, const std::string& file) try {
  const toml::table root = toml::parse(text, file);
  Config config;
  if (auto error = read_top(root, file, config)) return *std::move(error);
  if (auto error = read_issuers(root, file, config)) return *std::move(error);
  if (!names_nodes(root)) return config;
  if (auto error = read_cluster(root, file, config.cluster)) return *std::move(error);
  if (auto error = read_nodes(root, file, config.cluster)) return *std::move(error);
  for (const Setting& setting : settings())
    if (setting.alone && setting.kind != Setting::Kind::places)
      config.origins.emplace(setting.name, Origin::file);  // its own table says it
  const auto& nodes = config.cluster.nodes;
  if (std::ranges::find(nodes, config.self, &cluster::Node::name) == nodes.end())
    return Error{ErrorCode::invalid_argument,
                 file + ": self is \"" + config.self + "\", but no [[node]] has that name"};
  return config;
} catch (const toml::parse_error& error) {
  return not_toml(error, file);
}

Result<cluster::Settings> parse_cluster(std::string_view text, const std::string& file) try {
  const toml::table root = toml::parse(text, file);
  cluster::Settings settings;
  TableReader reader(root, file);
  reader.expect(cluster_file_keys);
  if (reader.error()) return *reader.error();
  if (auto error = read_cluster(root, file, settings)) return *std::move(error);
  if (auto error = read_nodes(root, file, settings)) return *std::move(error);
  return settings;
} catch (const toml::parse_error& error) {
  return not_toml(error, file);
}

const cluster::Node& Config::node() const {
  const auto named = std::ranges::find(cluster.nodes, self, &cluster::Node::name);
  return named != cluster.nodes.end() ? *named : alone;
}

std::string Config::region() const {
  return founds() ? configured_region(cluster, node()) : alone_region;
}

// The ids only refer to the names: the cluster assigns its own.
void set_region(cluster::Settings& settings, cluster::Node& node, const std::string& name) {
  if (name.empty()) return;
  auto& names = settings.region_names;
  const auto known =
      std::ranges::find_if(names, [&name](const auto& entry) { return entry.second == name; });
  node.region = known != names.end() ? known->first : cluster::RegionId(names.size() + 1);
  names[node.region] = name;
}

std::string render_config(const Config& config) {
  std::string text = config.founds() ? fmt::format("self = {}\n", toml_quoted(config.self)) : "";
  for (const Setting& setting : settings()) {
    if (setting.alone && config.founds()) continue;
    const std::string value = setting.show(config);
    // What is not set has no form of its own in a file.
    const bool is_set = setting.acts_if_given ? is_given(config, setting.name) : !value.empty();
    if (is_set || setting.show(Config()) != value) text += toml_line(setting, value);
  }
  for (const IssuerValue& value : issuer_values(config))
    text += fmt::format("{}.{}", value.table, toml_line(*value.setting, value.text));
  return config.founds() ? text + "\n" + render_cluster(config.cluster) : text;
}

std::string render_cluster(const cluster::Settings& cluster) {
  std::string text = fmt::format("[cluster]\nid = \"{:016x}\"\nseed = \"{:016x}\"\narcs = {}\n",
                                 cluster.cluster, cluster.hash_seed, cluster.arcs);
  text += fmt::format("n = {}\nr = {}\nw = {}\n", cluster.defaults.n, cluster.defaults.r,
                      cluster.defaults.w);
  for (const cluster::Node& node : cluster.nodes) {
    text += fmt::format("\n[[node]]\nid = {}\nname = {}\nhost = {}\n", to_integer(node.id),
                        toml_quoted(node.name), toml_quoted(node.host));
    text += fmt::format("http_port = {}\npeer_port = {}\nzone = {}\nweight = {}\n", node.http_port,
                        node.peer_port, toml_quoted(node.zone), node.weight);
    if (const std::string region = configured_region(cluster, node); !region.empty())
      text += fmt::format("region = {}\n", toml_quoted(region));
  }
  return text;
}

std::optional<std::uint64_t> parse_hex(std::string_view text) {
  if (text.empty() || text.size() > 16) return std::nullopt;
  return parse_integer<std::uint64_t>(text, 16);
}

Result<PeerPlace> parse_peer_place(const std::string& text) {
  const Error wrong{ErrorCode::invalid_argument,
                    "\"" + text + "\" is not HOST:PORT, such as 10.0.0.1:7170"};
  PeerPlace place;
  std::string_view rest = text;
  if (rest.starts_with('[')) {
    const std::size_t end = rest.find(']');
    if (end == rest.npos) return wrong;
    place.host = rest.substr(1, end - 1);
    rest.remove_prefix(end + 1);
  } else {
    const std::size_t end = rest.find(':');
    if (end != rest.npos && rest.find(':', end + 1) != rest.npos) return wrong;
    place.host = rest.substr(0, end);
    rest.remove_prefix(place.host.size());
  }
  if (place.host.empty() || place.host.find('/') != place.host.npos) return wrong;
  if (rest.empty()) return place;
  rest.remove_prefix(1);
  const char* const end = rest.data() + rest.size();
  const auto [stop, error] = std::from_chars(rest.data(), end, place.port);
  if (error != std::errc() || stop != end || place.port == 0) return wrong;
  return place;
}

bool is_wildcard(std::string_view host) { return host == "0.0.0.0" || host == "::"; }

}  // namespace ouro::server
