// The changes of a watch, from either kind of bucket.
#pragma once

#include "api/data/watch_json.hpp"
#include "api/http/route.hpp"
#include "kv/feed/watcher.hpp"

#include <memory>
#include <string>

namespace ouro::api {

/// Follows one prefix of one bucket. For use on the request's loop, one call at a time. It does not
/// refer to the request, and the loop's services outlive it.
class ChangeSource {
 public:
  /// Where the streams of the two kinds of bucket differ.
  struct StreamStyle {
    bool cursor_after_end = false;  ///< The event `end` is followed by a cursor.
    bool resolves = false;  ///< next() reports ChangeBatch::resolved, but does not return for it.
  };

  virtual ~ChangeSource() = default;
  virtual StreamStyle style() const = 0;

  /// The next changes as soon as there are any, or none after `wait`. With a `wait` of zero it may
  /// leave changes for the next call.
  virtual Task<ChangeBatch> next(Duration wait) = 0;
  /// Ends the current wait in next(), or else the next one.
  virtual void wake() = 0;
  /// Resumes after everything that next() has returned, on any node. Call next() first.
  virtual Task<Checked<std::string>> cursor() = 0;
};

using OpenedChanges = Checked<std::unique_ptr<ChangeSource>>;

/// For a `siblings` or `lww` bucket.
Task<OpenedChanges> replica_changes(const Services& services, kv::Watch watch);
/// For a strong bucket.
Task<OpenedChanges> shard_changes(const Services& services, kv::Watch watch);

}  // namespace ouro::api
