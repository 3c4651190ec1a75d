#include "kv/model/index/term.hpp"

#include "base/coding.hpp"
#include "json/json_tree.hpp"
#include "kv/model/index/case_folding.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace ouro::kv {
namespace {

// The first byte of a term.
constexpr char null_term = 1;
constexpr char false_term = 2;
constexpr char true_term = 3;
constexpr char negative_term = 4;
constexpr char zero_term = 5;
constexpr char positive_term = 6;
constexpr char string_term = 7;

/// Changes the bytes from `begin` on, eight at a time. `change` must not carry between bytes.
void change_words(std::string& bytes, std::size_t begin, const auto& change) {
  char* at = bytes.data() + begin;
  std::size_t left = bytes.size() - begin;
  for (std::uint64_t word = 0; left >= sizeof word; at += sizeof word, left -= sizeof word) {
    std::memcpy(&word, at, sizeof word);
    word = change(word);
    std::memcpy(at, &word, sizeof word);
  }
  for (; left > 0; ++at, --left) *at = static_cast<char>(change(static_cast<unsigned char>(*at)));
}

/// The value is 0.`digits` times 10 to the power of `scale`.
struct TermDigits {
  std::string digits;  ///< Without leading and trailing zeros; empty for zero.
  std::int64_t scale = 0;
};

std::int64_t exponent_of(std::string_view text) {
  constexpr std::int64_t least_of_18_digits = 100'000'000'000'000'000;
  constexpr std::int64_t saturated = 40 * least_of_18_digits;
  std::int64_t value = 0;
  for (const char c : text)
    if (c >= '0') value = value >= least_of_18_digits ? saturated : value * 10 + (c - '0');
  return text.front() == '-' ? -value : value;
}

TermDigits magnitude_of(std::string_view number) {
  TermDigits decimal;
  bool in_fraction = false;
  for (std::size_t at = number.front() == '-' ? 1 : 0; at < number.size(); ++at) {
    const char c = number[at];
    if (c == 'e' || c == 'E') {
      decimal.scale += exponent_of(number.substr(at + 1));
      break;
    }
    if (c == '.') {
      in_fraction = true;
    } else if (c != '0' || !decimal.digits.empty()) {
      decimal.digits += c;
      if (!in_fraction) ++decimal.scale;
    } else if (in_fraction) {
      --decimal.scale;
    }
  }
  decimal.digits.resize(decimal.digits.find_last_not_of('0') + 1);
  return decimal;
}

bool append_number(std::string& out, std::string_view number, bool exact) {
  TermDigits decimal = magnitude_of(number);
  if (decimal.digits.empty()) {
    out += zero_term;
    return true;
  }
  const bool negative = number.front() == '-';
  out += negative ? negative_term : positive_term;
  const std::size_t begin = out.size();
  bool whole = true;
  if (exact) {
    put_big64(out, static_cast<std::uint64_t>(decimal.scale) + (std::uint64_t{1} << 63));
  } else {
    const std::int64_t biased = std::clamp<std::int64_t>(decimal.scale + 0x8000, 0, 0xffff);
    const std::size_t kept = biased == 0 || biased == 0xffff ? 0 : term_bytes_max;
    whole = decimal.digits.size() < kept;
    if (!whole) decimal.digits.resize(kept);
    out += static_cast<char>(biased >> 8);
    out += static_cast<char>(biased);
  }
  out += decimal.digits;
  out += '\0';
  if (negative) invert_term(out, begin);
  return whole;
}

/// Turns the bytes from `begin` on, which are characters between quotes, into a term. UTF-8 has no
/// byte 0xff, so adding one to each byte frees 0x00 for the terminator.
void make_string_term(std::string& out, std::size_t begin) {
  change_words(out, begin, [](std::uint64_t word) { return word + 0x0101010101010101; });
  out[begin] = string_term;
  out.back() = '\0';
}

[[gnu::noinline]] bool append_decoded(std::string& out, std::string_view quoted, bool exact,
                                      bool ignore_case) {
  std::string buffer;
  std::string_view characters = json_characters(quoted, buffer);
  if (ignore_case) {
    buffer = fold_case(characters);
    characters = buffer;
  }
  const std::size_t begin = out.size();
  out += '"';
  out += exact ? characters : characters.substr(0, term_bytes_max);
  out += '"';
  make_string_term(out, begin);
  return characters.size() < term_bytes_max;
}

bool append_string(std::string& out, std::string_view quoted, bool exact, bool ignore_case) {
  if (ignore_case || quoted.size() > term_bytes_max || quoted.contains('\\'))
    return append_decoded(out, quoted, exact, ignore_case);
  out += quoted;
  make_string_term(out, out.size() - quoted.size());
  return true;
}

bool append_scalar(std::string& out, std::string_view scalar, bool exact, bool ignore_case) {
  switch (scalar.front()) {
    case 'n':
      out += null_term;
      return true;
    case 'f':
      out += false_term;
      return true;
    case 't':
      out += true_term;
      return true;
    case '"':
      return append_string(out, scalar, exact, ignore_case);
    default:
      return append_number(out, scalar, exact);
  }
}

}  // namespace

bool append_term(std::string& out, std::string_view scalar, bool descending, bool ignore_case) {
  const std::size_t begin = out.size();
  const bool whole = append_scalar(out, scalar, false, ignore_case);
  if (descending) invert_term(out, begin);
  return whole;
}

std::size_t term_size(std::string_view bytes, bool descending) {
  if (bytes.empty()) return 0;
  const char kind = descending ? static_cast<char>(~bytes.front()) : bytes.front();
  if (kind < null_term || kind > string_term) return 0;
  if (kind != negative_term && kind != positive_term && kind != string_term) return 1;
  const char terminator = descending != (kind == negative_term) ? '\xff' : '\0';
  const std::size_t end = bytes.find(terminator, kind == string_term ? 1 : 3);
  return end == std::string_view::npos ? 0 : end + 1;
}

void invert_term(std::string& term, std::size_t begin) {
  change_words(term, begin, [](std::uint64_t word) { return ~word; });
}

std::string exact_term(std::string_view scalar, bool ignore_case) {
  std::string term;
  append_scalar(term, scalar, true, ignore_case);
  return term;
}

TermType type_of_term(std::string_view term) {
  const char kind = term.front();
  if (kind == false_term || kind == true_term) return {false_term, true_term};
  if (kind >= negative_term && kind <= positive_term) return {negative_term, positive_term};
  return {kind, kind};
}

}  // namespace ouro::kv
