// The storage engine as a library, with the file system and the threads that it runs on.
// examples/embedded.cpp opens a database with them.
#pragma once

#include "engine/db.hpp"
#include "engine/maintenance.hpp"
#include "engine/value_files.hpp"
#include "net/disk/posix_file_system.hpp"
#include "net/os/thread_lane.hpp"
