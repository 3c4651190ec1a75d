// Ties contexts and cursors to the founding of the cluster that issued them.
//
// A cluster that is rebuilt from the same configuration has the same ids, hash seed and bucket
// generations, but another history. A context or cursor of the earlier one would describe writes
// that have not happened yet, so each carries a tag of its founding id.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::cluster {

/// Which tag a cluster issues, and which it accepts. The default value issues none and accepts all.
class FoundingMark {
 public:
  /// 32 bits of a founding id. Nothing stands for the unmarked forms, which releases before
  /// 0.4.0 issued and clients may have stored.
  using Tag = std::optional<std::uint32_t>;

  FoundingMark() = default;
  /// `required`: the cluster has issued tags since it was founded.
  FoundingMark(std::uint64_t founding_id, bool required);

  /// As State::founding_id.
  std::uint64_t founding_id() const { return founding_id_; }
  Tag issued() const { return own_; }
  bool accepts(Tag tag) const { return tag ? !own_ || tag == own_ : !required_; }

  /// Prepends issued() to a cursor of any kind, as 8 base64url characters.
  std::string mark_cursor(std::string_view cursor) const;
  bool accepts_cursor(std::string_view cursor) const;

 private:
  std::uint64_t founding_id_ = 0;
  Tag own_;
  bool required_ = false;
};

/// A cursor without what mark_cursor() has prepended. Decode this before accepts_cursor() is asked,
/// so that a malformed cursor is reported as such.
std::string_view unmarked_cursor(std::string_view cursor);

/// Why a cursor is not accepted, for error messages.
inline constexpr const char* foreign_cursor_text =
    "the cursor was issued by another cluster, or before this one was rebuilt";

}  // namespace ouro::cluster
