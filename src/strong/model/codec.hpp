// A binary codec for structs that list their members in a function `fields(io, value)`.
//
// Integers, enumerators and booleans are varints. Strings and vectors begin with their length,
// optionals with 0 or 1, and variants with their index.
//
// Members that format 2 added are listed with `io.added(...)`. Format 1 leaves them out, and so
// can represent a value only if they all have their defaults.
#pragma once

#include "base/coding.hpp"
#include "base/shared_bytes.hpp"

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace ouro::strong {

class FieldEncoder {
 public:
  /// `extended`: writes format 2.
  FieldEncoder(std::string& out, bool extended) : out_(out), extended_(extended) {}

  template <class... T>
  void operator()(const T&... values) {
    (put(values), ...);
  }

  template <class... T>
  void added(const T&... values) {
    if (extended_)
      (put(values), ...);
    else
      complete_ = complete_ && (is_default(values) && ...);
  }

  /// False if format 1 has left something out.
  bool complete() const { return complete_; }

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
    if constexpr (std::is_class_v<T>)
      fields(*this, const_cast<T&>(value));  // one function lists the members for both directions
    else
      put_varint(out_, static_cast<std::uint64_t>(value));
  }

  std::string& out_;
  bool extended_;
  bool complete_ = true;
};

/// An enumeration needs a function `is_known(value)`.
class FieldDecoder {
 public:
  /// Bounds the memory that a small input can make the decoder allocate.
  static constexpr std::uint64_t elements_max = 65'536;

  /// `source` outlives the decoder.
  explicit FieldDecoder(const SharedBytes& source) : source_(source), in_(source.view()) {}

  template <class... T>
  void operator()(T&... values) {
    (get(values), ...);
  }

  template <class... T>
  void added(T&... values) {
    if (extended_) (get(values), ...);
  }

  /// What follows is in format 2.
  void extend() { extended_ = true; }

  /// Everything was well formed, and nothing is left.
  bool finished() const { return valid_ && in_.finished(); }

 private:
  void get(std::string& value) { value = in_.sized(); }

  void get(SharedBytes& value) {
    const std::size_t size = in_.sized().size();
    if (size > 0) value = source_.part(source_.size() - in_.rest().size() - size, size);
  }

  template <class T>
  void get(std::optional<T>& value) {
    if (in_.varint_up_to(1) == 1) get(value.emplace());
  }

  template <class T>
  void get(std::vector<T>& values) {
    for (std::uint64_t left = in_.varint_up_to(elements_max); left > 0 && in_.ok(); --left) {
      T value{};
      get(value);
      values.push_back(std::move(value));
    }
  }

  template <class... T>
  void get(std::variant<T...>& value) {
    const std::uint64_t index = in_.varint_up_to(sizeof...(T) - 1);
    std::uint64_t at = 0;
    ((at++ == index ? get(value.template emplace<T>()) : void()), ...);
  }

  template <class T>
  void get(T& value) {
    if constexpr (std::is_class_v<T>) {
      fields(*this, value);
    } else if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(in_.varint_up_to(255));
      valid_ = valid_ && is_known(value);
    } else if constexpr (std::is_signed_v<T>) {
      value = static_cast<T>(in_.varint());
    } else {
      value = static_cast<T>(in_.varint_up_to(std::numeric_limits<T>::max()));
    }
  }

  const SharedBytes& source_;
  Reader in_;
  bool valid_ = true;
  bool extended_ = false;
};

}  // namespace ouro::strong
