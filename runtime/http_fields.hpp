// The header fields of a response.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro {

/// Names and values in the order in which they were added. They are kept as the lines that are
/// sent, so that a field costs no allocation and a head is one copy. Values may hold any bytes; the
/// server replaces control characters. Any change invalidates views and iterators.
class HttpFields {
 public:
  using Field = std::pair<std::string_view, std::string_view>;

  class Iterator {
   public:
    using value_type = Field;
    using difference_type = std::ptrdiff_t;

    Iterator() = default;
    Iterator(const HttpFields& fields, std::size_t index) : fields_(&fields), index_(index) {}
    Field operator*() const { return (*fields_)[index_]; }
    Iterator& operator++() {
      ++index_;
      return *this;
    }
    Iterator operator++(int) { return {*fields_, index_++}; }
    bool operator==(const Iterator&) const = default;

   private:
    const HttpFields* fields_ = nullptr;
    std::size_t index_ = 0;
  };

  /// The value is the concatenation of `parts`, which must not be views of these fields.
  template <class... Parts>
  void add(std::string_view name, const Parts&... parts) {
    char* at = extend(name.size(), (std::string_view(parts).size() + ...));
    at = copy(copy(at, name), ": ");
    ((at = copy(at, std::string_view(parts))), ...);
    copy(at, "\r\n");
  }
  /// The first value of a field, by its exact name; null data if it is absent.
  std::string_view find(std::string_view name) const;

  bool empty() const { return lines_.empty(); }
  std::size_t size() const { return lines_.size(); }
  Field operator[](std::size_t index) const {
    const std::size_t begin = index == 0 ? 0 : lines_[index - 1].end;
    const std::size_t value = begin + lines_[index].name_size + 2;
    return {{text_.data() + begin, lines_[index].name_size},
            {text_.data() + value, lines_[index].end - 2 - value}};
  }
  Iterator begin() const { return {*this, 0}; }
  Iterator end() const { return {*this, size()}; }

  /// "Name: value\r\n" for each field.
  std::string_view text() const { return {text_.data(), empty() ? 0 : lines_.back().end}; }

 private:
  struct Line {
    std::uint32_t name_size;
    std::uint32_t end;  ///< In text_.
  };

  static char* copy(char* at, std::string_view text) {
    if (!text.empty()) std::memcpy(at, text.data(), text.size());
    return at + text.size();
  }
  /// Adds a line, and returns where its text goes.
  char* extend(std::size_t name_size, std::size_t value_size);

  std::vector<char> text_;  // may be longer than the lines
  std::vector<Line> lines_;
};

}  // namespace ouro
