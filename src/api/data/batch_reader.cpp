// From the text of a batch to its operations.
//
// Mostly an operation has a few strings, and one of them is long. Batches of such are read here
// directly; for all others, and to say what is wrong, there is a parser, of which the pieces are
// taken as it meets them.
#include "api/data/batch_json.hpp"
#include "api/data/kv_fields.hpp"
#include "api/http/json_parser.hpp"
#include "api/http/json_text.hpp"
#include "api/http/text.hpp"
#include "api/http/value_meta.hpp"
#include "base/base64.hpp"
#include "base/text.hpp"
#include "kv/model/batcher.hpp"
#include "runtime/url.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <utility>

namespace ouro::api {
namespace {

/// Room for the most items that the metadata of a value can have.
constexpr std::size_t operation_values_max = 25'000;
// An operation stands for a request, so it has the limits of one.
constexpr std::size_t operation_fields_max = 100;
constexpr std::size_t operation_target_max = std::size_t{16} << 10;

std::string quoted_start(std::string_view text) {
  return '"' + std::string(text.substr(0, 80)) + '"';
}

/// Members that stand for header fields.
struct Field {
  std::string_view member;
  std::string_view field;
};
constexpr std::array header_fields{Field{"content_type", "Content-Type"},
                                   Field{"context", "Ouro-Context"}, Field{"ttl", "Ouro-TTL"},
                                   Field{"idempotency_key", "Idempotency-Key"}};

/// What the members of one operation say.
class ItemReader {
 public:
  void fail(std::string detail) { fail(Problem(400, "bad_operation", std::move(detail))); }

  void read_text(std::string_view name, std::string text) {
    if (name == "op") {
      read_method(text);
    } else if (name == "bucket") {
      item_.name.bucket = std::move(text);
    } else if (name == "key") {
      item_.name.key = std::move(text);
    } else if (name == "value") {
      item_.value = SharedBytes(std::move(text));
    } else if (name == "key_base64") {
      item_.name.key = decoded(name, text);
    } else if (name == "value_base64") {
      item_.value = SharedBytes(decoded(name, text));
    } else if (name == "content_type_base64") {
      add_field("Content-Type", decoded(name, text));
    } else if (name == "meta_base64") {
      std::string meta = decoded(name, text);
      if (!is_well_formed_meta(meta))
        fail("\"meta_base64\" is not valid metadata: send it as a get returned it");
      add_field(raw_meta_field, std::move(meta));
    } else {
      read_other(name, std::move(text));
    }
  }
  void read_meta(std::string_view name, std::string_view text) {
    if (item_.fields.empty() || item_.fields.back().first != meta_items_field)
      add_field(meta_items_field, {});
    if (!item_.problem) add_meta(item_.fields.back().second, name, text);
  }
  void read_value(SharedBytes value) { item_.value = std::move(value); }

  BatchItem take() {
    if (!named_) fail("an operation must be an object with \"op\", \"bucket\" and \"key\"");
    named_ = false;
    if (by_ || item_.method == HttpMethod::post) finish_addend();
    drop_oversized_name();
    return std::exchange(item_, {});
  }

 private:
  void fail(Problem problem) {
    if (!item_.problem) item_.problem = std::move(problem);
  }

  void add_field(std::string_view name, std::string value) {
    if (item_.fields.size() == operation_fields_max) return fail("the operation repeats a field");
    item_.fields.emplace_back(name, std::move(value));
  }

  /// Before the name is percent-encoded and copied into a target.
  void drop_oversized_name() {
    kv::KeyName& name = item_.name;
    if (name.bucket.size() > operation_target_max) name.bucket.resize(operation_target_max);
    if (name.key.size() <= operation_target_max) return;
    fail(Problem(414, "key_too_long",
                 "the key has " + std::to_string(name.key.size()) + " bytes: at most " +
                     std::to_string(kv::key_size_max) + " are allowed"));
    name.key = std::string();
  }

  /// "by" may come before "op", so it is checked at the end of the operation.
  void finish_addend() {
    const std::string by = std::exchange(by_, std::nullopt).value_or("");
    const bool is_decimal = std::exchange(is_decimal_, false);
    if (item_.method != HttpMethod::post) return add_parameter("by", by);
    if (!is_decimal && !parse_integer<std::int64_t>(by))
      return fail("\"by\" must be a 64-bit signed integer");
    if (!item_.value.empty()) return fail("an add has no value: give the amount as \"by\"");
    const auto is_meta = [](const auto& field) {
      return field.first == meta_items_field || field.first == raw_meta_field;
    };
    if (std::ranges::any_of(item_.fields, is_meta))
      return fail(Problem(400, "unsupported_field", "an add stores no metadata: leave it out"));
    add_parameter("add", by);
  }

  void read_other(std::string_view name, std::string text) {
    if (name == "decimal") is_decimal_ = text == "true";
    const auto field = std::ranges::find(header_fields, name, &Field::member);
    if (field != header_fields.end())
      add_field(field->field, std::move(text));
    else if (name != "by")
      add_parameter(name, text);
    else if (std::exchange(by_, std::move(text)))
      fail("\"by\" is given twice");
  }

  void add_parameter(std::string_view name, const std::string& text) {
    if (item_.query.size() + name.size() + text.size() > operation_target_max)
      fail(bad_parameter("parameter " + quoted_start(name) + " is unknown or too long"));
    else
      item_.query += (item_.query.empty() ? "?" : "&") + percent_encode(name, false) + "=" +
                     percent_encode(text, false);
  }

  void read_method(const std::string& name) {
    named_ = true;
    if (name == "put") {
      item_.method = HttpMethod::put;
    } else if (name == "delete") {
      item_.method = HttpMethod::del;
    } else if (name == "patch") {
      item_.method = HttpMethod::patch;
    } else if (name == "add") {
      item_.method = HttpMethod::post;
    } else if (name != "get") {
      fail("op is " + quoted_start(name) + " and must be put, get, delete, patch or add");
    }
  }

  std::string decoded(std::string_view name, const std::string& text) {
    Result<std::string> bytes = decode_base64(text, Base64::standard);
    if (bytes) return std::move(*bytes);
    fail("\"" + std::string(name) + "\" is not valid base64: " + bytes.error().message);
    return {};
  }

  BatchItem item_;
  bool named_ = false;  // has it an "op"?
  std::optional<std::string> by_;
  bool is_decimal_ = false;
};

/// Reads {"ops":[{"name":"text"|number, ...}, ...]}, and nothing else.
class PlainBatch {
 public:
  explicit PlainBatch(const SharedBytes& body) : body_(body), rest_(body.view()) {}

  /// Nothing if it is not of that form: then the parser will see to it.
  std::optional<std::vector<BatchItem>> read() {
    if (!is_utf8(rest_) || !eat('{')) return std::nullopt;
    const std::optional<std::string_view> ops = plain_string();
    if (ops != "ops" || !eat(':') || !eat('[') || !operations() || !eat(']') || !eat('}'))
      return std::nullopt;
    skip_space();
    if (!rest_.empty()) return std::nullopt;
    return std::move(items_);
  }

 private:
  void skip_space() {
    while (!rest_.empty() && (rest_.front() == ' ' || rest_.front() == '\n' ||
                              rest_.front() == '\r' || rest_.front() == '\t'))
      rest_.remove_prefix(1);
  }
  bool eat(char c) {
    skip_space();
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  bool operations() {
    do {
      if (!operation() || items_.size() == kv::batch_operations_max) return false;
      items_.push_back(reader_.take());
    } while (eat(','));
    return true;
  }
  bool operation() {
    if (!eat('{')) return false;
    std::size_t members = 0;
    do {
      const std::optional<std::string_view> name = plain_string();
      if (++members > operation_fields_max || !name || !eat(':') || !value(*name)) return false;
    } while (eat(','));
    return eat('}');
  }
  bool value(std::string_view name) {
    skip_space();
    if (!rest_.starts_with('"')) return number(name);
    if (const std::optional<std::string_view> text = plain_string()) {
      if (name == "value")
        reader_.read_value(
            body_.part(static_cast<std::size_t>(text->data() - body_.view().data()), text->size()));
      else
        reader_.read_text(name, std::string(*text));
      return true;
    }
    std::optional<std::string> text = escaped_string();
    if (!text) return false;
    reader_.read_text(name, std::move(*text));
    return true;
  }

  bool number(std::string_view name) {
    const std::size_t size = std::min(rest_.find_first_not_of("0123456789"), rest_.size());
    const std::string_view after = rest_.substr(size);
    const bool whole = size > 0 && size < 19 && (size == 1 || rest_.front() != '0') &&
                       (after.starts_with(',') || after.starts_with('}'));
    if (whole) reader_.read_text(name, std::string(rest_.substr(0, size)));
    if (whole) rest_ = after;
    return whole;
  }

  /// One without escapes. Where there are any it takes nothing.
  std::optional<std::string_view> plain_string() {
    skip_space();
    if (!rest_.starts_with('"')) return std::nullopt;
    const std::string_view text = rest_.substr(1);
    const std::size_t size = plain_run(text);
    if (size == text.size() || text[size] != '"') return std::nullopt;
    rest_ = text.substr(size + 1);
    return text.substr(0, size);
  }
  /// One with escapes of one letter.
  std::optional<std::string> escaped_string() {
    constexpr std::string_view letters = "\"\\/bfnrt", meant = "\"\\/\b\f\n\r\t";
    std::string text;
    for (std::string_view left = rest_.substr(1);;) {
      const std::size_t size = plain_run(left);
      text += left.substr(0, size);
      left.remove_prefix(size);
      if (left.starts_with('"')) {
        rest_ = left.substr(1);
        return text;
      }
      const std::size_t letter = left.size() < 2 ? letters.npos : letters.find(left[1]);
      if (!left.starts_with('\\') || letter == letters.npos) return std::nullopt;
      text += meant[letter];
      left.remove_prefix(2);
    }
  }

  const SharedBytes& body_;
  std::string_view rest_;
  ItemReader reader_;
  std::vector<BatchItem> items_;
};

/// Hears what the parser meets, and knows where it stands.
class BatchReader final : public JsonEvents {
 public:
  bool found() const { return found_; }
  bool too_many() const { return items_.size() > kv::batch_operations_max; }
  std::vector<BatchItem> take() { return std::move(items_); }

  bool null() override { return at_ == At::item || at_ == At::meta || other(); }
  bool boolean(bool flag) override {
    if (at_ != At::item || (name_ != "renew" && name_ != "decimal")) return other();
    reader_.read_text(name_, flag ? "true" : "false");
    return true;
  }
  bool number_integer(number_integer_t number) override {
    if (at_ != At::item || name_ != "by") return other();
    reader_.read_text(name_, std::to_string(number));
    return true;
  }
  bool number_float(number_float_t, const string_t& text) override {
    if (at_ != At::item || name_ != "by") return other();
    reader_.read_text(name_, text);
    return true;
  }
  bool binary(binary_t&) override { return other(); }
  bool number_unsigned(number_unsigned_t number) override {
    if (at_ == At::item) reader_.read_text(name_, std::to_string(number));
    return at_ == At::item || other();
  }
  bool string(string_t& text) override {
    if (at_ == At::item) reader_.read_text(name_, std::move(text));
    if (at_ == At::meta) reader_.read_meta(meta_name_, text);
    return at_ == At::item || at_ == At::meta || other();
  }

  bool key(string_t& name) override {
    (at_ == At::meta ? meta_name_ : name_) = std::move(name);
    return true;
  }
  bool start_object(std::size_t) override {
    if (at_ == At::nowhere) return go(At::document);
    if (at_ == At::operations) return go(At::item);
    if (at_ == At::item && name_ == "meta") return go(At::meta);
    return skip();
  }
  bool end_object() override {
    if (at_ == At::item) return end_item();
    return back();
  }
  bool start_array(std::size_t) override {
    if (at_ == At::document && name_ == "ops" && !found_) {
      found_ = true;
      return go(At::operations);
    }
    return skip();
  }
  bool end_array() override { return back(); }
  bool parse_error(std::size_t, const std::string&, const nlohmann::detail::exception&) override {
    return false;
  }

 private:
  enum class At : std::uint8_t {
    nowhere,
    document,
    operations,
    item,
    meta,
    skipped,  ///< In something that says nothing here.
  };

  bool go(At where) {
    way_.push_back(std::exchange(at_, where));
    return true;
  }
  bool back() {
    at_ = way_.back();
    way_.pop_back();
    return true;
  }
  bool end_item() {
    items_.push_back(reader_.take());
    back();
    return !too_many();
  }
  bool skip() { return other() && go(At::skipped); }

  /// Something that has no meaning where it stands.
  bool other() {
    if (at_ == At::item) reader_.fail(quoted_start(name_) + " must be a string or a whole number");
    if (at_ == At::meta) reader_.fail("metadata " + quoted_start(meta_name_) + " must be a string");
    if (at_ == At::operations) items_.push_back(reader_.take());
    return at_ != At::nowhere && !too_many();
  }

  ItemReader reader_;
  std::vector<BatchItem> items_;
  At at_ = At::nowhere;
  std::vector<At> way_;
  std::string name_, meta_name_;
  bool found_ = false;
};

}  // namespace

std::string target_of(const BatchItem& item) {
  return "/v1/kv/" + percent_encode(item.name.bucket, false) + "/" +
         percent_encode(item.name.key, true) + item.query;
}

Checked<std::vector<BatchItem>> read_batch(const SharedBytes& body) {
  if (auto items = PlainBatch(body).read()) return *std::move(items);
  BatchReader reader;
  const JsonLimits limits{operation_values_max, true, 413, "batch_too_large"};
  if (auto problem = parse_json(body.view(), limits, reader)) return *std::move(problem);
  if (reader.too_many())
    return Problem(413, "batch_too_large",
                   "a batch may have at most " + std::to_string(kv::batch_operations_max) +
                       " operations: split it");
  if (!reader.found())
    return Problem(400, "bad_body",
                   "the body must be {\"ops\":[{\"op\":\"get\",\"bucket\":...,\"key\":...}, ...]}");
  return reader.take();
}

}  // namespace ouro::api
