// The settings as text: for reports, configuration files and the manual.
#include "server/identity_config.hpp"
#include "server/secret_command.hpp"
#include "server/settings.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace ouro::server {

std::string displayed(const Setting& setting, const std::string& text) {
  return setting.value == "COMMAND" ? redacted_command(text) : text;
}

std::string toml_line(const Setting& setting, const std::string& text) {
  std::string value = text;
  if (setting.kind == Setting::Kind::number && text.empty()) value = std::to_string(setting.least);
  if (setting.kind == Setting::Kind::text || setting.kind == Setting::Kind::collector)
    value = toml_quoted(text);
  if (setting.kind == Setting::Kind::list || setting.kind == Setting::Kind::places) {
    value = "[";
    for (std::size_t at = 0; at < text.size(); at = std::min(text.find(',', at), text.size()) + 1)
      value += (at == 0 ? "" : ", ") + toml_quoted(text.substr(at, text.find(',', at) - at));
    value += "]";
  }
  return fmt::format("{} = {}\n", setting.name, value);
}

std::string settings_json(const Config& config) {
  nlohmann::ordered_json all = nlohmann::ordered_json::array();
  for (const Setting& setting : settings()) {
    const auto origin = config.origins.find(setting.name);
    all.push_back(
        {{"name", setting.name},
         {"value", displayed(setting, setting.show(config))},
         {"origin", name(origin != config.origins.end() ? origin->second : Origin::standard)},
         {"live", setting.live}});
  }
  for (const IssuerValue& value : issuer_values(config))
    all.push_back({{"name", value.name},
                   {"value", value.text},
                   {"origin", name(Origin::file)},
                   {"live", value.setting->live}});
  return nlohmann::ordered_json{{"settings", all}}.dump();
}

std::string sample_file() {
  const Config standard;
  std::string text =
      "# Ouro node configuration. Flags override the environment, which overrides this file.\n"
      "# All settings are listed with their defaults. Validate with `ouro config check FILE`.\n";
  for (const Setting& setting : settings())
    text += fmt::format("\n# {}\n#{}", setting.help, toml_line(setting, setting.show(standard)));
  return text;
}

std::string settings_table() {
  const Config standard;
  std::string text = "| setting | environment | default | meaning |\n|---|---|---|---|\n";
  for (const Setting& setting : settings()) {
    const std::string shown = setting.show(standard);
    text += fmt::format("| `{}` | `{}` | {} | {}{} |\n", setting.name, environment_name(setting),
                        shown.empty() ? "" : "`" + shown + "`", setting.help,
                        setting.live ? " Reloadable." : "");
  }
  return text;
}

}  // namespace ouro::server
