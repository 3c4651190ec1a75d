// What the scans and the queries of one event loop share.
#pragma once

#include "kv/model/batcher.hpp"
#include "kv/scan/page_source.hpp"
#include "kv/scan/surveyor.hpp"
#include "runtime/semaphore.hpp"

#include <cstddef>

namespace ouro::kv {

class PageAttempts;
struct ListRun;

constexpr std::size_t long_pages_at_once = 8;  ///< Bounds the memory of pages.
constexpr std::size_t long_page_permits = 16;  ///< A short page takes one.
constexpr std::size_t waiting_pages_max = 1024;

/// Borrowed.
struct PageParts {
  Collaborators with;
  PageSource& source;  ///< This node's own.
  Batcher& batcher;
  Surveyor& surveyor;
  LoopSemaphore& permits;
};

}  // namespace ouro::kv
