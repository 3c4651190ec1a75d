// Keeps the released include path of net/disk/posix_file_system.hpp working.
#pragma once

#include "net/disk/posix_file_system.hpp"
