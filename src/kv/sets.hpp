// Operations on the sets of a bucket with type=set, made of writes, reads and scans of members.
#pragma once

#include "kv/coordinator.hpp"
#include "kv/coordinator/together.hpp"
#include "kv/request.hpp"
#include "kv/scan/lister.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::kv {

/// Members that one SetUpdate may add and remove.
constexpr std::size_t set_update_members_max = 1000;

/// In all requests, `name.key` is the name of the set.
struct SetUpdate {
  KeyName name;
  std::vector<std::string> add;
  std::vector<std::string> remove;
  std::optional<unsigned> w;
  Instant deadline;
  WriteTerms terms{};
  std::optional<std::uint64_t> ttl_seconds{};  ///< Of the added members; as Put::ttl_seconds.
};

struct MemberList {
  KeyName name;
  std::size_t limit = list_limit_default;  ///< 1 to list_limit_max.
  std::string cursor;
  std::optional<unsigned> r;
  Instant deadline;
  std::optional<cluster::Scope> scope{};
  unsigned pr = 0;  ///< As List::pr.
};

/// In byte order. A first page without members and without `more` means that there is no such set.
struct Members {
  std::vector<std::string> members;
  bool more = false;
  std::string cursor;
  std::vector<std::string> missed{};  ///< As Listing::missed.
};

/// For use on the loop of its parts, which it borrows. It has no state, and must outlive its tasks.
/// The caller has checked that the bucket's type is `set`.
class Sets {
 public:
  Sets(Coordinator& coordinator, Together& together, Lister& lister,
       const cluster::Metadata& metadata)
      : coordinator_(coordinator), together_(together), lister_(lister), metadata_(metadata) {}

  /// Atomic for each member only. Nothing is written after bad_body (a member is not UTF-8, or is
  /// in both lists) or too_large. Any other failure is indeterminate if a member may have changed.
  Task<Outcome<Written>> update(SetUpdate request, Journey* journey);
  /// Found::values has one empty value if `member` is in the set.
  Task<Outcome<Found>> find(Get request, std::string member, Journey* journey);
  Task<Outcome<Members>> list(MemberList request);
  /// Removes the members page by page. Written::existed: there was one.
  Task<Outcome<Written>> remove(Remove request);

 private:
  Coordinator& coordinator_;
  Together& together_;
  Lister& lister_;
  const cluster::Metadata& metadata_;
};

}  // namespace ouro::kv
