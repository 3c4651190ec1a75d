// Keeps the released include path of cluster/state/shared_map.hpp working.
#pragma once

#include "cluster/state/shared_map.hpp"
