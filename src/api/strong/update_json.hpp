// The request and the response of an update by query. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "base/shared_bytes.hpp"
#include "kv/model/index/query.hpp"

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

constexpr std::size_t update_limit_max = 128;

struct UpdateRequest {
  std::shared_ptr<const kv::QueryBody> candidates{};  ///< Lists keys without their documents.
  SharedBytes where{};                                ///< Its conditions, as JSON.
  std::optional<SharedBytes> patch{};                 ///< Nothing: the keys are deleted.
  std::size_t limit = 1;
};

struct UpdateResult {
  std::vector<kv::QueryMatch> items{};  ///< After the patch, or before the delete.
  std::vector<std::string> unknown{};   ///< Keys that may have been changed.
  bool more = true;
  std::optional<Problem> stopped{};  ///< The failure that ended the update. It changed nothing.
};

/// Problem: bad_body.
Checked<UpdateRequest> parse_update(std::string_view body);

std::string update_result_json(const UpdateResult& result);

}  // namespace ouro::api
