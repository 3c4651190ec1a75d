#include "node/readiness.hpp"
