#include "node/region_setting.hpp"

#include "node/storage.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>

#include <string_view>
#include <utility>

namespace ouro::node {
namespace {

constexpr std::string_view region_setting_key = "region-setting";

}  // namespace

Status check_region_setting(engine::Db& meta, const cluster::View& view, NodeId self,
                            const std::string& configured) {
  if (configured.empty() || view.node(self) == nullptr) return {};
  const auto row = meta.get(system_table, region_setting_key);
  if (!row) return row.error();
  const auto& stored = *row;
  const bool was_right = stored && stored->view() == configured;
  const std::string_view actual = view.region_name(view.region_of(self));
  if (configured != actual && !was_right)
    return Error{
        ErrorCode::invalid_argument,
        fmt::format(
            "this node is in region {:?}, but its setting region is {:?}: correct or remove "
            "the setting. To move the node to another region, let it leave and join again "
            "with an empty data directory",
            actual, configured)};
  if (configured != actual)
    spdlog::warn(
        "msg=\"this node's region was renamed: update the setting region\" setting={:?} "
        "region={:?}",
        configured, actual);
  if (was_right) return {};
  engine::Batch batch;
  batch.put(system_table, std::string(region_setting_key), std::string(configured));
  const auto written = meta.commit_sync(std::move(batch), engine::Durability::disk);
  return written ? Status() : Status(written.error());
}

}  // namespace ouro::node
