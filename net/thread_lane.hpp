// Keeps the released include path of net/os/thread_lane.hpp working.
#pragma once

#include "net/os/thread_lane.hpp"
