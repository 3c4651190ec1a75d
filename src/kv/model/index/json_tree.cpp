#include "kv/model/index/json_tree.hpp"

#include "base/check.hpp"
#include "base/text.hpp"
#include "kv/model/types/json_value.hpp"

#include <algorithm>
#include <bit>
#include <cstring>
#include <limits>
#include <utility>
#include <vector>

namespace ouro::kv {
namespace {

/// The first quote, backslash, control character or byte beyond ASCII from `at` on, or `end`.
const char* skip_plain_characters(const char* at, const char* end) {
  static_assert(std::endian::native == std::endian::little);
  constexpr std::uint64_t ones = 0x0101010101010101, high_bits = 0x80 * ones;
  for (std::uint64_t word = 0; end - at >= std::ptrdiff_t{sizeof word}; at += sizeof word) {
    std::memcpy(&word, at, sizeof word);
    // A subtraction sets the high bit of a byte that it finds. Its borrow affects only later bytes.
    const std::uint64_t found = (word | (word - 0x20 * ones) | ((word ^ '"' * ones) - ones) |
                                 ((word ^ '\\' * ones) - ones)) &
                                high_bits;
    if (found != 0) return at + std::countr_zero(found) / 8;
  }
  return std::find_if(at, end, [](unsigned char byte) {
    return byte < 0x20 || byte >= 0x80 || byte == '"' || byte == '\\';
  });
}

/// One of 64 bits. Equal names without escapes have the same.
std::uint64_t bit_of_name(std::string_view quoted) {
  const auto byte = [quoted](std::size_t at) { return static_cast<unsigned char>(quoted[at]); };
  return std::uint64_t{1} << (quoted.size() + byte(1) * 5 + byte(quoted.size() - 2) * 11) % 64;
}

constexpr bool is_json_space(char c) {
  return c <= ' ' && (c == ' ' || c == '\n' || c == '\t' || c == '\r');
}

[[gnu::noinline]] bool has_decoded_name(const JsonTree& tree, JsonTree::Node member,
                                        std::string_view name) {
  return tree.name(member) == name;
}

}  // namespace

/// A recursive descent parser. Each function returns false, through fail(), if the text is
/// malformed.
class JsonTree::Parser {
 public:
  Parser(JsonTree& tree, std::size_t nesting_max)
      : tree_(tree),
        nesting_max_(nesting_max),
        at_(tree.text_.data()),
        end_(at_ + tree.text_.size()) {}

  bool parse() {
    if (tree_.text_.size() > std::numeric_limits<std::uint32_t>::max()) return fail("too long");
    if (!read_value(Entry(), 0)) return false;
    skip_space();
    if (at_ != end_) return fail("expected the end of the text");
    return is_ascii_ || is_utf8(tree_.text_);
  }

 private:
  bool fail(const char* problem) {
    tree_.problem_ = problem;
    tree_.problem_offset_ = offset();
    return false;
  }

  bool may_nest(std::size_t depth) {
    if (depth < nesting_max_) return true;
    tree_.exceeded_nesting_ = static_cast<std::uint32_t>(nesting_max_);
    return fail(" levels of nesting");
  }

  std::uint32_t offset() const { return static_cast<std::uint32_t>(at_ - tree_.text_.data()); }
  char peek() const { return at_ != end_ ? *at_ : '\0'; }

  void skip_space() {
    while (at_ != end_ && is_json_space(*at_)) ++at_;
  }

  bool accept(char c) {
    if (peek() != c) return false;
    ++at_;
    return true;
  }

  [[gnu::always_inline]] bool accept_token(char c) {
    if (accept(c)) return true;
    skip_space();
    return accept(c);
  }

  bool accept_word(std::string_view word) {
    if (!std::string_view(at_, end_).starts_with(word)) return fail("expected a value");
    at_ += word.size();
    return true;
  }

  bool skip_digits() {
    const char* const begin = at_;
    while (peek() >= '0' && peek() <= '9') ++at_;
    return at_ != begin;
  }

  bool skip_number() {
    accept('-');
    if (!accept('0') && !skip_digits()) return fail("expected a value");
    if (accept('.') && !skip_digits()) return fail("expected a digit");
    if (!accept('e') && !accept('E')) return true;
    if (!accept('+')) accept('-');
    return skip_digits() || fail("expected a digit");
  }

  bool skip_string(bool& has_escapes) {
    const char* const begin = at_;
    for (const char* at = begin + 1; (at = skip_plain_characters(at, end_)) != end_; ++at) {
      if (*at == '"') {
        at_ = at + 1;
        return !has_escapes || parse_json_string({begin, at_}).has_value() ||
               fail("the string that ends here has an unknown escape or an unpaired surrogate");
      }
      if (static_cast<unsigned char>(*at) >= 0x80) {
        is_ascii_ = false;
        continue;
      }
      if (*at != '\\') return fail("a control character in a string must be escaped");
      if (++at == end_) break;
      has_escapes = true;
    }
    return fail("a string is not closed");
  }

  bool skip_scalar() {
    bool has_escapes = false;
    switch (peek()) {
      case '"':
        return skip_string(has_escapes);
      case 't':
        return accept_word("true");
      case 'f':
        return accept_word("false");
      case 'n':
        return accept_word("null");
      default:
        return skip_number();
    }
  }

  // NOLINTBEGIN(misc-no-recursion): the depth is limited to nesting_max_.
  /// `entry` has the value's name, if it is a member.
  bool read_value(Entry entry, std::size_t depth) {
    skip_space();
    const auto node = static_cast<Node>(tree_.nodes_.size());
    entry.begin = offset();
    tree_.nodes_.push_back(entry);
    bool read = false;
    if (accept('{'))
      read = may_nest(depth) && read_object(node, depth + 1);
    else if (accept('['))
      read = may_nest(depth) && read_array(depth + 1);
    else
      read = skip_scalar();
    tree_.nodes_[node].end = offset();
    tree_.nodes_[node].next = static_cast<Node>(tree_.nodes_.size());
    return read;
  }

  bool read_object(Node object, std::size_t depth) {
    if (accept_token('}')) return true;
    std::uint64_t name_bits = 0;
    bool may_repeat = false;
    do {
      skip_space();
      Entry member;
      member.name_begin = offset();
      if (peek() != '"') return fail("expected a name in double quotes");
      if (!skip_string(member.name_has_escapes)) return false;
      member.name_size = offset() - member.name_begin;
      const std::uint64_t bit = bit_of_name({at_ - member.name_size, member.name_size});
      may_repeat = may_repeat || member.name_has_escapes || (name_bits & bit) != 0;
      name_bits |= bit;
      if (!accept_token(':')) return fail("expected ':'");
      if (!read_value(member, depth)) return false;
    } while (accept_token(','));
    tree_.nodes_[object].next = static_cast<Node>(tree_.nodes_.size());
    if (!accept_token('}')) return fail("expected ',' or '}'");
    return !may_repeat || !repeats_name(object) || fail("the object that ends here repeats a name");
  }

  bool read_array(std::size_t depth) {
    if (accept_token(']')) return true;
    do {
      if (!read_value(Entry(), depth)) return false;
    } while (accept_token(','));
    return accept_token(']') || fail("expected ',' or ']'");
  }
  // NOLINTEND(misc-no-recursion)

  bool repeats_name(Node object) const {
    constexpr std::size_t compared_in_pairs = 24;
    boost::container::small_vector<std::string_view, compared_in_pairs> seen;
    bool is_simple = true, repeats = false;
    tree_.for_each_child(object, [&](Node member) {
      is_simple =
          is_simple && seen.size() < compared_in_pairs && !tree_.nodes_[member].name_has_escapes;
      if (!is_simple) return;
      const std::string_view name = tree_.quoted_name(member);
      for (const std::string_view other : seen)
        repeats = repeats || (other.size() == name.size() && other[1] == name[1] && other == name);
      seen.push_back(name);
    });
    if (is_simple) return repeats;
    std::vector<std::string> names;
    tree_.for_each_child(object, [&](Node member) { names.push_back(tree_.name(member)); });
    std::ranges::sort(names);
    return std::ranges::adjacent_find(names) != names.end();
  }

  JsonTree& tree_;
  std::size_t nesting_max_;
  const char* at_;
  const char* end_;
  bool is_ascii_ = true;  // so far
};

bool JsonTree::parse(std::string_view text) { return parse(text, json_nesting_max); }

bool JsonTree::parse(std::string_view text, std::size_t nesting_max) {
  text_ = text;
  nodes_.clear();
  exceeded_nesting_ = 0;
  return Parser(*this, nesting_max).parse();
}

std::string JsonTree::problem() const {
  if (!is_utf8(text_)) return "invalid JSON: it is not UTF-8";
  const std::string limit =
      is_nested_too_deeply() ? "more than " + std::to_string(exceeded_nesting_) : "";
  return "invalid JSON at byte " + std::to_string(problem_offset_) + ": " + limit + problem_;
}

bool JsonTree::begins_object(std::string_view text) {
  const auto* const first = std::ranges::find_if_not(text, is_json_space);
  return first != text.end() && *first == '{';
}

[[gnu::flatten]] std::optional<JsonTree::Node> JsonTree::member(Node object,
                                                                std::string_view name) const {
  for (Node child = object + 1; child < nodes_[object].next; child = nodes_[child].next) {
    const Entry& entry = nodes_[child];
    const char* const written = text_.data() + entry.name_begin + 1;
    if (entry.name_has_escapes
            ? has_decoded_name(*this, child, name)
            : entry.name_size - 2 == name.size() && std::string_view(written, name.size()) == name)
      return child;
  }
  return std::nullopt;
}

std::string JsonTree::name(Node member) const {
  std::string buffer;
  return std::string(json_characters(quoted_name(member), buffer));
}

std::string_view json_characters(std::string_view quoted, std::string& buffer) {
  if (quoted.find('\\') == std::string_view::npos) return quoted.substr(1, quoted.size() - 2);
  std::optional<std::string> decoded = parse_json_string(quoted);
  check(decoded.has_value());
  buffer = *std::move(decoded);
  return buffer;
}

}  // namespace ouro::kv
