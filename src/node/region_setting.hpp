// Checks the setting `region` of a node that is a member already.
#pragma once

#include "base/result.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"

#include <string>

namespace ouro::node {

/// Error invalid_argument unless `configured` is empty or names the region of `self`. A name that
/// was right at an earlier start stays right after the region has been renamed, so that renaming
/// does not keep nodes from restarting; `meta` remembers it.
Status check_region_setting(engine::Db& meta, const cluster::View& view, NodeId self,
                            const std::string& configured);

}  // namespace ouro::node
