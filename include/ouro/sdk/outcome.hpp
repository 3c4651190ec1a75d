// The result of a client call: a value, or a failure that says whether a write may have happened.
#pragma once

#include <boost/system/result.hpp>

#include <cstdint>
#include <stdexcept>
#include <string>

namespace ouro::sdk {

struct Failure {
  enum class Kind : std::uint8_t {
    not_applied,      ///< No attempt changed anything. Every failed read is of this kind.
    outcome_unknown,  ///< The write may have taken effect, or may still do so.
  };

  Kind kind = Kind::not_applied;
  /// Why the last attempt failed: a code of the REST API, or one of the client's own
  /// (unreachable, untrusted, connection_lost, timeout, bad_response, invalid_argument,
  /// bucket_exists, watch_closed, watch_ended).
  std::string code{};
  std::string message{};
  unsigned status = 0;  ///< The HTTP status of the last attempt, or 0 without a response.
  /// Of a write with an unknown outcome. Repeating the call with this key applies it at most once.
  std::string idempotency_key{};

  bool outcome_unknown() const { return kind == Kind::outcome_unknown; }
};

/// "outcome unknown: timeout: ..."
std::string to_string(const Failure& failure);

/// A value or a Failure. Test it and use `*` or error(), or call value(), which throws NotApplied
/// or OutcomeUnknown. The library itself throws neither.
template <class T>
using Outcome = boost::system::result<T, Failure>;

class Exception : public std::runtime_error {
 public:
  explicit Exception(const Failure& failure)
      : std::runtime_error(to_string(failure)), failure_(failure) {}
  const Failure& failure() const { return failure_; }

 private:
  Failure failure_;
};

class NotApplied final : public Exception {
 public:
  using Exception::Exception;
};

class OutcomeUnknown final : public Exception {
 public:
  using Exception::Exception;
};

/// Called by Outcome::value().
[[noreturn]] void throw_exception_from_error(const Failure& failure, const boost::source_location&);

}  // namespace ouro::sdk
