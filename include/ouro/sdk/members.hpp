// Iteration over the members of a set.
#pragma once

#include <ouro/sdk/iterator.hpp>
#include <ouro/sdk/outcome.hpp>
#include <ouro/sdk/pager.hpp>

#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace ouro::sdk {

class Transport;

struct MembersOptions {
  unsigned page_size = 1000;
  std::string consistency{};  ///< As in ReadOptions.
};

/// Fetches a page at a time, from any node. One thread at a time.
///
///   for (const Outcome<std::string>& member : bucket.members("tags")) use(member.value());
class Members {
 public:
  using Iterator = PagedIterator<Members, std::string>;

  /// The next member in byte order, or nothing at the end. After a failure, another call continues.
  [[nodiscard]] Outcome<std::optional<std::string>> next();

  Iterator begin() { return Iterator(*this); }
  std::default_sentinel_t end() const { return {}; }

  /// As Scan::missed().
  const std::string& missed() const { return pager_.missed(); }

 private:
  friend class Bucket;

  Members(std::shared_ptr<Transport> transport, std::string target)
      : transport_(std::move(transport)), target_(std::move(target)) {}

  std::shared_ptr<Transport> transport_;
  std::string target_;
  std::deque<std::string> page_;
  Pager pager_;
};

}  // namespace ouro::sdk
