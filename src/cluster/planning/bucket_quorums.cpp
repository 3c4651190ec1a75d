#include "cluster/planning/bucket_quorums.hpp"
