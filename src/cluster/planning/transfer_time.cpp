#include "cluster/planning/topology_plan.hpp"
