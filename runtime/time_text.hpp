// How do people and HTTP write a moment?
#pragma once

#include "runtime/clock.hpp"

#include <array>
#include <optional>
#include <string>
#include <string_view>

namespace ouro {

/// "Sun, 06 Nov 1994 08:49:37 GMT" (RFC 9110, 5.6.7); the fraction of a second is cut off.
std::string http_date(WallTime time);
/// The same without an allocation.
class HttpDate {
 public:
  explicit HttpDate(WallTime time);
  explicit operator std::string_view() const { return {text_.data(), text_.size()}; }

 private:
  std::array<char, 29> text_;
};

/// The inverse, for that form only; nothing for other text. Clients echo what they were sent.
std::optional<WallTime> parse_http_date(std::string_view text);

/// "1994-11-06T08:49:37.000Z" (RFC 3339).
std::string rfc3339(WallTime time);
/// The same with six decimals.
std::string rfc3339_micros(WallTime time);

}  // namespace ouro
