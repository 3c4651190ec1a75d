// Reads the JSON responses of a cluster's backup routes.
#pragma once

#include "base/feature.hpp"
#include "base/result.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <exception>
#include <string>

namespace ouro::backup {

/// Applies `read` to the JSON of a response.
template <class T>
Result<T> parse_response(const Result<std::string>& response,
                         T (*read)(const nlohmann::json&)) try {
  if (!response) return response.error();
  return read(nlohmann::json::parse(*response));
} catch (const std::exception&) {
  return Error{ErrorCode::io, "cannot parse the response; the server may be another service"};
}

/// `response` is that of GET /v1/backup. Below the base level, nodes ignore or reject parts of what
/// the operations send, which could end a restore halfway.
inline Status check_feature_level(const Result<std::string>& response) {
  const Result<unsigned> level = parse_response<unsigned>(response, [](const nlohmann::json& json) {
    return json.at("feature_level").get<unsigned>();
  });
  if (!level) return level.error();
  if (*level >= feature_level_base) return {};
  return Error{ErrorCode::unsupported,
               fmt::format("the cluster is at feature level {}, but this command needs {}; nothing "
                           "was changed. Upgrade the cluster, or use the command of its release",
                           *level, feature_level_base)};
}

}  // namespace ouro::backup
