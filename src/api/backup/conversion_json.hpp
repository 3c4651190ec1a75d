// The body and the response of POST /v1/backup/conversions/{bucket}. Pure.
#pragma once

#include "api/http/problem.hpp"
#include "api/monitoring/documents/document.hpp"
#include "cluster/state/state.hpp"
#include "strong/inventory.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::api {

/// The properties after the conversion that `changes`, a merge patch, asks for. Without a patch,
/// those of the running conversion. Nothing if there is nothing to do. Problems: bad_body, refused.
Checked<std::optional<cluster::BucketProperties>> parse_conversion(std::string_view changes,
                                                                   const cluster::State& state,
                                                                   const std::string& bucket);

/// What a step has found out, beside the metadata.
struct ConversionFindings {
  std::optional<cluster::BucketProperties> target{};  ///< Default: that of the running conversion.
  std::vector<std::string> unreachable{};             ///< Holders of the bucket.
  strong::Inventory inventory{};
  std::vector<NodeDocument> vitals{};
  unsigned parts = 0;
  std::string cursor{};
};

std::string conversion_json(const cluster::State& state, const std::string& bucket,
                            const ConversionFindings& found);

}  // namespace ouro::api
