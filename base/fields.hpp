// A binary codec in which one description of a type serves for both encoding and decoding.
//
// The description is a function in the namespace of the type (not in an unnamed one):
//
//   void fields(auto& io, Lease& v) { io(fixed_width(v.id), v.seconds, at_most(v.user, 64)); }
//
// Integers, booleans and enumerators are varints, limited to the range of their type. Strings and
// vectors begin with their length, optionals with 0 or 1, and variants with their index. An
// enumeration other than NodeId needs at_most() or a function `is_known(value)`. The modifiers at
// the end of this file set limits and select other representations.
//
// A description may modify its value only if `io.decoding` is true. The first malformed field makes
// a decoder fail permanently, so a description does not have to test for errors.
#pragma once

#include "base/check.hpp"
#include "base/coding.hpp"
#include "base/node_id.hpp"
#include "base/shared_bytes.hpp"

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace ouro {

/// Which inputs a decoder accepts, in addition to those that the encoder writes.
enum class Syntax : std::uint8_t {
  canonical,   ///< Neither of the following.
  exact,       ///< Varints that are longer than necessary.
  extensible,  ///< Those, and trailing bytes, where a later release may add fields.
};

namespace fields_detail {

/// `each` either returns the field for `value`, or passes its fields to `io` itself.
void element(auto& io, const auto& each, auto& value) {
  if constexpr (std::is_void_v<decltype(each(value))>)
    each(value);
  else
    io(each(value));
}

}  // namespace fields_detail

/// The element description that selects the default representation.
inline constexpr auto plain_field = [](auto& value) -> auto& { return value; };

/// Appends fields to a string, which must outlive it. It does not enforce limits.
class FieldEncoder {
 public:
  static constexpr bool decoding = false;

  /// Also writes the fields that were added in the formats up to `format`.
  explicit FieldEncoder(std::string& out, unsigned format = 1) : out_(out), format_(format) {}

  template <class... T>
  void operator()(const T&... values) {
    (put(values), ...);
  }

  /// Fields that only `format` and later ones have, at any depth of the value.
  template <class... T>
  void added_in(unsigned format, const T&... values) {
    if (format <= format_)
      (put(values), ...);
    else if (format > needed_format_ && !(is_default(values) && ...))
      needed_format_ = format;
  }
  void added(const auto&... values) { added_in(2, values...); }

  /// Whether optional fields at the end follow. The encoder writes them if `present`; the decoder
  /// reads them if any input is left.
  static bool trailing(bool present) { return present; }

  /// Makes a decoder fail unless `condition` holds.
  static void require(bool /*condition*/) {}

  /// The lowest format that omits only default values, among the fields that were described.
  unsigned needed_format() const { return needed_format_; }

  /// For types that have their own encoding function.
  std::string& bytes() { return out_; }

  // The modifiers call the following functions.

  template <class T>
  void fixed(const T& value) {
    put_fixed(out_, value);
  }
  template <class T>
  void limited(const T& value, std::uint64_t limit) {
    if constexpr (std::is_class_v<T> && !std::is_same_v<T, std::string>)
      sequence(value, limit, plain_field);
    else
      put(value);
  }
  void sequence(const auto& values, std::uint64_t limit, const auto& each) {
    put(values.size());
    repeated(values, limit, each);
  }
  void repeated(const auto& values, std::uint64_t /*limit*/, const auto& each) {
    for (const auto& value : values) fields_detail::element(*this, each, value);
  }
  void map(const auto& entries, std::uint64_t /*limit*/, const auto& key, const auto& value) {
    put(entries.size());
    for (const auto& entry : entries) {
      fields_detail::element(*this, key, entry.first);
      fields_detail::element(*this, value, entry.second);
    }
  }

 private:
  template <class T>
  static bool is_default(const T& value) {
    if constexpr (requires { value.has_value(); })
      return !value.has_value();
    else if constexpr (requires { value.empty(); })
      return value.empty();
    else
      return value == T{};
  }

  void put(const std::string& value) { put_sized(out_, value); }
  void put(const SharedBytes& value) { put_sized(out_, value.view()); }

  template <class T>
  void put(const std::optional<T>& value) {
    put(value.has_value());
    if (value) put(*value);
  }

  template <class T>
  void put(const std::vector<T>& values) {
    put(values.size());
    for (const T& value : values) put(value);
  }

  template <class... T>
  void put(const std::variant<T...>& value) {
    put(value.index());
    ((std::holds_alternative<T>(value) ? put(*std::get_if<T>(&value)) : void()), ...);
  }

  template <class T>
  void put(const T& value) {
    if constexpr (!std::is_class_v<T>)
      put_varint(out_, static_cast<std::uint64_t>(value));
    else if constexpr (std::is_invocable_v<const T&, FieldEncoder&>)
      value(*this);
    else
      fields(*this, const_cast<T&>(value));  // the description is shared with the decoder
  }

  std::string& out_;
  unsigned format_;
  unsigned needed_format_ = format_;
};

/// Reads fields into default-constructed values. The input must outlive it. See FieldEncoder for
/// the functions that descriptions call.
template <Syntax syntax = Syntax::exact>
class FieldDecoder {
 public:
  static constexpr bool decoding = true;
  /// The limit of a vector that has no other.
  static constexpr std::uint64_t elements_max = 65'536;

  /// For types without SharedBytes fields (checked).
  explicit FieldDecoder(std::string_view bytes) : in_(bytes) {}
  /// SharedBytes fields share the memory of `source`.
  explicit FieldDecoder(const SharedBytes& source) : source_(&source), in_(source.view()) {}

  template <class... T>
  void operator()(T&&... values) {
    (get(values), ...);
  }

  template <class... T>
  void added_in(unsigned format, T&... values) {
    if (format <= format_) (get(values), ...);
  }
  void added(auto&... values) { added_in(2, values...); }
  /// Of the remaining input.
  void set_format(unsigned format) { format_ = format; }

  bool trailing(bool /*present*/ = true) const { return in_.ok() && !in_.finished(); }
  void require(bool condition) {
    if (!condition) in_.fail();
  }

  /// Whether the fields so far were well formed.
  bool ok() const { return in_.ok(); }
  /// Whether the input is valid if no more fields are read.
  bool done() const { return syntax == Syntax::extensible ? in_.ok() : in_.finished(); }

  /// For types that have their own decoding function.
  Reader& bytes() { return in_; }

  template <class T>
  void fixed(T& value) {
    if constexpr (std::is_same_v<T, bool>)
      value = in_.fixed<std::uint8_t>() != 0;
    else
      value = in_.fixed<T>();
  }
  template <class T>
  void limited(T& value, std::uint64_t limit) {
    if constexpr (std::is_same_v<T, std::string>)
      value = in_.bytes(number(limit));
    else if constexpr (std::is_class_v<T>)
      sequence(value, limit, plain_field);
    else
      value = static_cast<T>(number(limit));
  }
  void sequence(auto& values, std::uint64_t limit, const auto& each) {
    for (std::uint64_t left = number(limit); left > 0 && ok(); --left)
      fields_detail::element(*this, each, values.emplace_back());
  }
  void repeated(auto& values, std::uint64_t limit, const auto& each) {
    while (trailing() && values.size() < limit)
      fields_detail::element(*this, each, values.emplace_back());
    require(!trailing());
  }
  template <class Map>
  void map(Map& entries, std::uint64_t limit, const auto& key, const auto& value) {
    for (std::uint64_t left = number(limit); left > 0 && ok(); --left) {
      typename Map::key_type next{};
      fields_detail::element(*this, key, next);
      require(entries.empty() || std::prev(entries.end())->first < next);
      fields_detail::element(*this, value, entries[next]);
    }
  }

 private:
  std::uint64_t number(std::uint64_t limit) {
    if constexpr (syntax == Syntax::canonical) {
      const std::size_t before = in_.rest().size();
      const std::uint64_t value = in_.varint_up_to(limit);
      const std::size_t used = before - in_.rest().size();
      require(used <= 1 || value >> (7 * (used - 1)) != 0);
      return value;
    } else {
      return in_.varint_up_to(limit);
    }
  }

  void get(std::string& value) { value = in_.bytes(number(in_.rest().size())); }

  void get(SharedBytes& value) {
    const std::size_t size = in_.bytes(number(in_.rest().size())).size();
    if (size == 0) return;
    check(source_ != nullptr);
    value = source_->part(source_->size() - in_.rest().size() - size, size);
  }

  template <class T>
  void get(std::optional<T>& value) {
    if (number(1) == 1) get(value.emplace());
  }

  template <class T>
  void get(std::vector<T>& values) {
    for (std::uint64_t left = number(elements_max); left > 0 && ok(); --left) {
      T value{};
      get(value);
      values.push_back(std::move(value));
    }
  }

  template <class... T>
  void get(std::variant<T...>& value) {
    const std::uint64_t index = number(sizeof...(T) - 1);
    std::uint64_t at = 0;
    ((at++ == index ? get(value.template emplace<T>()) : void()), ...);
  }

  void get(NodeId& value) { limited(value, std::numeric_limits<std::uint32_t>::max()); }

  template <class T>
  void get(T& value) {
    if constexpr (std::is_enum_v<T>) {
      limited(value, std::numeric_limits<std::uint8_t>::max());
      require(is_known(value));
    } else if constexpr (std::is_signed_v<T>) {
      limited(value, std::numeric_limits<std::uint64_t>::max());
    } else if constexpr (!std::is_class_v<T>) {
      limited(value, std::numeric_limits<T>::max());
    } else if constexpr (std::is_invocable_v<T&, FieldDecoder&>) {
      value(*this);
    } else {
      fields(*this, value);
    }
  }

  const SharedBytes* source_ = nullptr;
  Reader in_;
  unsigned format_ = 1;
};

std::string encode_fields(const auto&... values) {
  std::string bytes;
  FieldEncoder encoder(bytes);
  encoder(values...);
  return bytes;
}

/// False if `bytes`, a string or SharedBytes, are malformed. The values are then unspecified.
template <Syntax syntax = Syntax::exact>
bool decode_fields(const auto& bytes, auto&&... values) {
  FieldDecoder<syntax> decoder(bytes);
  decoder(values...);
  return decoder.done();
}

// Modifiers. Each result refers to its arguments: pass it to `io` in the same expression.

/// For a count that only the size of the input limits.
constexpr std::uint64_t input_limited = std::numeric_limits<std::uint64_t>::max();

/// Little-endian, with the size of the type. A boolean is true for any byte but 0.
inline constexpr auto fixed_width = [](auto& value) {
  return [&value](auto& io) -> void { io.fixed(value); };
};

/// Limits a number, an enumerator, or the length of a string, vector or deque.
auto at_most(auto& value, auto limit) {
  return
      [&value, limit](auto& io) -> void { io.limited(value, static_cast<std::uint64_t>(limit)); };
}
/// The same as an element description.
constexpr auto at_most(std::uint64_t limit) {
  return [limit](auto& value) { return at_most(value, limit); };
}

/// A count, then the elements as `each` describes them.
template <class Each = decltype(plain_field)>
auto sequence_of(auto& values, std::uint64_t limit, Each each = plain_field) {
  return [&values, limit, each](auto& io) -> void { io.sequence(values, limit, each); };
}

/// Elements without a count, up to the end of the input.
template <class Each = decltype(plain_field)>
auto until_end(auto& values, std::uint64_t limit, Each each = plain_field) {
  return [&values, limit, each](auto& io) -> void { io.repeated(values, limit, each); };
}

/// A count, then keys and values. The keys must ascend.
template <class Key = decltype(plain_field), class Value = decltype(plain_field)>
auto map_of(auto& entries, std::uint64_t limit, Key key = plain_field, Value value = plain_field) {
  return [&entries, limit, key, value](auto& io) -> void { io.map(entries, limit, key, value); };
}

/// Booleans as the bits of one varint, from the lowest. The decoder ignores further bits.
auto bit_flags(auto&... flags) {
  return [&flags...](auto& io) -> void {
    std::uint64_t bits = 0;
    unsigned at = 0;
    ((bits |= std::uint64_t{flags} << at++), ...);
    io(bits);
    at = 0;
    if (io.decoding) ((flags = (bits >> at++ & 1) != 0), ...);
  };
}

/// One byte that must have the value `format`.
inline auto format_byte(std::uint8_t format) {
  return [format](auto& io) -> void {
    std::uint8_t found = format;
    io.fixed(found);
    io.require(found == format);
  };
}

}  // namespace ouro
