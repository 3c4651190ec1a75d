#include "server/reload.hpp"

#include "server/identity_config.hpp"
#include "server/settings.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <map>

namespace ouro::server {
namespace {

void take_over_issuers(Config& running, const Config& read, Reload& reload) {
  std::map<std::string, Reload::Change> values;
  const auto change_of = [&values](const IssuerValue& value) -> Reload::Change& {
    const std::string standard = value.setting->show(Config());
    return values.try_emplace(value.name, Reload::Change{value.name, standard, standard})
        .first->second;
  };
  for (const IssuerValue& value : issuer_values(running)) change_of(value).from = value.text;
  for (const IssuerValue& value : issuer_values(read)) change_of(value).to = value.text;
  for (const auto& [name, change] : values)
    if (change.from != change.to) reload.changed.push_back(change);
  running.issuers = read.issuers;
}

}  // namespace

Reload take_over(Config& running, const Config& read) {
  Reload reload;
  for (const Setting& setting : settings()) {
    const std::string from = setting.show(running), to = setting.show(read);
    const bool same_origin = is_given(running, setting.name) == is_given(read, setting.name);
    if (from == to && (same_origin || !setting.acts_if_given)) continue;
    const std::string name(setting.name);
    if (!setting.live) {
      reload.restart.push_back(name);
      continue;
    }
    setting.set(running, to);
    const auto origin = read.origins.find(name);
    running.origins[name] = origin != read.origins.end() ? origin->second : Origin::standard;
    reload.changed.push_back({name, from, to});
  }
  take_over_issuers(running, read, reload);
  // A node that founded a cluster of its own has no tables that could differ.
  const bool listed = running.cluster.cluster != 0 || read.cluster.cluster != 0;
  if (listed && render_cluster(running.cluster) != render_cluster(read.cluster))
    reload.restart.emplace_back("cluster");
  return reload;
}

std::string reload_json(const Reload& reload) {
  nlohmann::ordered_json document{{"changed", nlohmann::ordered_json::array()},
                                  {"restart", reload.restart}};
  for (const Reload::Change& change : reload.changed)
    document["changed"].push_back(
        {{"name", change.name}, {"from", change.from}, {"to", change.to}});
  if (!reload.error.empty()) document["error"] = reload.error;
  return document.dump();
}

std::string reload_text(const Reload& reload) {
  std::string text;
  for (const Reload::Change& change : reload.changed)
    text += fmt::format("{}{}={:?}", text.empty() ? "" : " ", change.name, change.to);
  std::string names;
  for (const std::string& name : reload.restart) names += (names.empty() ? "" : ",") + name;
  if (!names.empty()) text += fmt::format("{}restart={}", text.empty() ? "" : " ", names);
  return text.empty() ? "changed=nothing" : text;
}

}  // namespace ouro::server
