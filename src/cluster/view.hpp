// Keeps the released include path of cluster/state/view.hpp working.
#pragma once

#include "cluster/state/view.hpp"
