// How much may wait for clients that are slow to take their answers?
#pragma once

#include "api/http/respond.hpp"
#include "kv/request.hpp"
#include "runtime/http.hpp"

#include <cstddef>
#include <memory>
#include <string_view>

namespace ouro::api {

/// The answers of one event loop that clients have not taken yet, by their bytes. A body counts
/// until the last who has it lets go, which may be after the end of this. The same bytes in memory
/// count once, however many clients are to get them. Copies are one.
class Unsent {
 public:
  /// So many bytes of one answer are not worth the counting: the number of connections bounds them.
  static constexpr std::size_t small = std::size_t{16} << 10;

  explicit Unsent(std::size_t max);

  /// Is there too much already for another body like this?
  bool refuses(std::string_view body) const;
  /// For any that is large?
  bool full() const;
  /// The bytes that count now.
  std::size_t size() const;
  /// Has the body count from now on, whatever there is.
  SharedBytes count(SharedBytes body) const;
  /// The same for the answer to a request that changed nothing: 503 in its place if there is too
  /// much.
  void count(HttpResponse& response, const Asked& asked) const;

 private:
  struct Counted;
  struct All;

  std::shared_ptr<All> all_;
};

/// What is told of an answer that Unsent refuses.
kv::Failure too_much_unsent();

}  // namespace ouro::api
