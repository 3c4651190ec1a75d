#include "json/json_tree.hpp"

#include "base/text.hpp"
#include "json/plain_run.hpp"

#include <algorithm>
#include <limits>
#include <utility>
#include <vector>

namespace ouro {
namespace {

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
  /// `on_item` may be null.
  Parser(JsonTree& tree, const JsonOptions& options, const ItemHandler* on_item)
      : tree_(tree), options_(options), on_item_(on_item), nodes_max_(options.values_max) {}

  bool parse(std::string_view text) {
    constexpr std::string_view byte_order_mark = "\xef\xbb\xbf";
    tree_.text_ = text;
    tree_.nodes_.clear();
    at_ = text.data();
    end_ = at_ + text.size();
    if (text.size() > std::numeric_limits<std::uint32_t>::max()) return fail("too long");
    if (options_.lenient && text.starts_with(byte_order_mark)) at_ += byte_order_mark.size();
    if (!read_value(Entry(), 0)) return false;
    skip_space();
    return at_ == end_ || (options_.lenient && *at_ == '\0') ||
           fail("expected the end of the text");
  }

 private:
  bool fail(const char* problem, Fault fault = Fault::syntax, std::size_t limit = 0) {
    tree_.problem_ = problem;
    tree_.problem_offset_ = offset();
    tree_.fault_ = fault;
    tree_.exceeded_limit_ = limit;
    return false;
  }

  bool may_nest(std::size_t depth) {
    return depth < options_.nesting_max ||
           fail(" levels of nesting", Fault::nesting, options_.nesting_max);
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
    const char* const at = end_of_plain_run<true>(at_ + 1, end_);
    if (at == end_ || *at != '"') return skip_rest_of_string({at, end_}, has_escapes);
    at_ = at + 1;
    return true;
  }

  [[gnu::noinline]] bool skip_rest_of_string(std::string_view rest, bool& has_escapes) {
    for (; !rest.empty(); rest = {end_of_plain_run<true>(rest.data(), end_), end_}) {
      if (rest.front() == '"') {
        at_ = rest.data() + 1;
        return true;
      }
      if (rest.front() == '\\') {
        has_escapes = true;
        if (!take_json_escape(rest))
          return fail("a string has an unknown escape or an unpaired surrogate");
        continue;
      }
      const std::string_view run(rest.data(), end_of_plain_run(rest.data(), end_));
      if (run.empty()) return fail("a control character in a string must be escaped");
      if (!is_utf8(run)) return fail("a string is not UTF-8");
      rest.remove_prefix(run.size());
    }
    return fail("a string is not closed");
  }

  bool skip_scalar(bool& has_escapes) {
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

  // NOLINTBEGIN(misc-no-recursion): the depth is limited by the options.
  /// `entry` has the value's name, if it is a member.
  bool read_value(Entry entry, std::size_t depth) {
    skip_space();
    const auto node = static_cast<Node>(tree_.nodes_.size());
    if (node == nodes_max_)
      return fail(" values", node == options_.values_max ? Fault::values : Fault::item_values,
                  options_.values_max);
    entry.begin = offset();
    tree_.nodes_.push_back(entry);
    bool read = false;
    if (accept('{'))
      read = may_nest(depth) && read_object(node, depth + 1);
    else if (accept('['))
      read = may_nest(depth) && read_array(node, depth + 1);
    else
      read = skip_scalar(tree_.nodes_[node].has_escapes);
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
      if (!options_.lenient) {
        const std::uint64_t bit = bit_of_name({at_ - member.name_size, member.name_size});
        may_repeat = may_repeat || member.name_has_escapes || (name_bits & bit) != 0;
        name_bits |= bit;
      }
      if (!accept_token(':')) return fail("expected ':'");
      if (!read_value(member, depth)) return false;
    } while (accept_token(','));
    tree_.nodes_[object].next = static_cast<Node>(tree_.nodes_.size());
    if (!accept_token('}')) return fail("expected ',' or '}'");
    return !may_repeat || !repeats_name(object) || fail("the object that ends here repeats a name");
  }

  bool read_array(Node array, std::size_t depth) {
    if (accept_token(']')) return true;
    const bool is_list = on_item_ != nullptr && depth == 2 && tree_.is_object(root);
    do {
      if (!(is_list ? read_item(array, depth) : read_value(Entry(), depth))) return false;
    } while (accept_token(','));
    return accept_token(']') || fail("expected ',' or ']'");
  }

  bool read_item(Node list, std::size_t depth) {
    const Node item = list + 1;
    nodes_max_ = item + options_.values_max;
    if (!read_value(Entry(), depth)) return false;
    if (!(*on_item_)(list, item)) return fail("an item was rejected", Fault::stopped);
    tree_.nodes_.erase(tree_.nodes_.begin() + item, tree_.nodes_.end());
    nodes_max_ = options_.values_max;
    return true;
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
  const JsonOptions options_;
  const ItemHandler* on_item_;
  std::size_t nodes_max_;
  const char* at_ = nullptr;
  const char* end_ = nullptr;
};

bool JsonTree::parse(std::string_view text, const JsonOptions& options) {
  return Parser(*this, options, nullptr).parse(text);
}

bool JsonTree::parse_items(std::string_view text, const JsonOptions& options,
                           const ItemHandler& on_item) {
  return Parser(*this, options, &on_item).parse(text);
}

std::string JsonTree::problem() const {
  if (!is_utf8(text_)) return "invalid JSON: it is not UTF-8";
  const std::string limit =
      exceeded_limit_ != 0 ? "more than " + std::to_string(exceeded_limit_) : "";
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
  return std::string(name(member, buffer));
}

}  // namespace ouro
