#include "kv/model/index/index_schema.hpp"

#include "base/coding.hpp"
#include "kv/model/index/term.hpp"
#include "kv/model/types/document.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::kv {
namespace {

/// Follows the delimiter in the rows of IndexSchema::oversized_prefix().
constexpr std::string_view oversized_list_marker = "\xff\x02";

bool is_document_record(const std::vector<Sibling>& live) {
  return std::ranges::any_of(
      live, [](const Sibling& entry) { return !entry.removed && entry.kind == EntryKind::field; });
}

}  // namespace

/// Collects the rows of one record. Each add function returns false once the record is oversized.
/// rows_of() inlines the path of a record with one row; the others are kept out of line.
class IndexSchema::RowBuilder {
 public:
  RowBuilder(const IndexSchema& schema, std::string_view partition, std::string_view key)
      : schema_(schema), partition_(partition), key_(key) {}

  bool add_record(const ParsedRecord& record) {
    if (schema_.version_ > 1 && record.only_value() != nullptr)
      return add_value(*record.only_value());
    return add_values(record);
  }

  bool add_only(const JsonTree& document) { return add_value(document); }

  std::vector<IndexRow> finish() {
    if (correlated_ || rows_.size() > 1) link_rows();
    return std::move(rows_);
  }

  [[gnu::noinline]] std::vector<IndexRow> oversized_rows() const {
    std::vector<IndexRow> rows{row_with({&oversized_marker, 1})};
    if (schema_.version_ > 1 && !schema_.delimiter_.empty())
      rows.push_back({schema_.oversized_prefix().append(key_)});
    std::ranges::sort(rows, {}, &IndexRow::key);
    return rows;
  }

 private:
  [[gnu::noinline]] bool add_values(const ParsedRecord& record) {
    const bool is_limited = schema_.version_ == 1 || is_document_record(record.live());
    const std::size_t limit = schema_.version_ == 1 ? indexed_json_max : rendered_json_max;
    std::size_t bytes = 0;
    return schema_.for_each_value(record.live(), [&](std::string_view text) {
      if (!JsonTree::begins_object(text)) return true;
      bytes += text.size();
      if (is_limited && bytes > limit) return false;
      if (record.only_value() != nullptr) return add_value(*record.only_value());
      JsonTree document;
      return !document.parse(text) || add_value(document);
    });
  }

  [[gnu::noinline]] void link_rows() {
    // With several values, a row may be the first match of one although another has an earlier row.
    const bool linked = schema_.version_ > 1 && values_ == 1 && rows_.size() > 1;
    for (std::size_t i = 0; (linked || correlated_) && i < rows_.size(); ++i) {
      RowLinks links{correlated_};
      if (linked && i > 0) links.previous = tuple_in(rows_[i - 1]);
      if (linked && i + 1 < rows_.size()) links.next = tuple_in(rows_[i + 1]);
      rows_[i].links = links.encode();
    }
    if (correlated_) rows_.push_back(row_with(correlated_marker));
  }

  std::string row_start() const {
    constexpr std::size_t usual_terms_size = 48;
    std::string row;
    row.reserve(schema_.prefix_.size() + partition_.size() + usual_terms_size + key_.size());
    row.append(schema_.prefix_).append(partition_);
    return row;
  }

  IndexRow row_with(std::string_view tuple) const {
    IndexRow row{row_start()};
    row.key.append(tuple).append(key_);
    return row;
  }

  std::string_view tuple_in(const IndexRow& row) const {
    const std::size_t begin = schema_.prefix_.size() + partition_.size();
    return std::string_view(row.key).substr(begin, row.key.size() - begin - key_.size());
  }

  /// The fast path for a value with no array on any path. Returns false for others.
  bool try_single_row(const JsonTree& document) {
    std::string row = row_start();
    for (const IndexedField& field : schema_.fields()) {
      std::optional<JsonTree::Node> node = JsonTree::root;
      for (auto name = field.path.begin(); node && name != field.path.end(); ++name) {
        node = document.is_object(*node) ? document.member(*node, *name) : std::nullopt;
        if (node && document.is_array(*node)) return false;
      }
      append_term(row, node && document.is_scalar(*node) ? document.text(*node) : "null",
                  field.descending, field.ignore_case);
    }
    row += key_;
    rows_.push_back({std::move(row)});
    return true;
  }

  /// The fast path for an index on one field, whose values need not be combined.
  bool try_single_field(const JsonTree& document) {
    if (schema_.fields().size() != 1) return false;
    const IndexedField& field = schema_.fields().front();
    const JsonScalars scalars =
        scalars_at(document, field.path, JsonTree::root, schema_.layout_.subscripts);
    if (scalars.size() > record_rows_max) return false;  // some may be equal
    rows_.reserve(rows_.size() + scalars.size());
    for (const std::string_view scalar : scalars) {
      rows_.push_back({row_start()});
      append_term(rows_.back().key, scalar, field.descending, field.ignore_case);
      rows_.back().key += key_;
    }
    return true;
  }

  [[gnu::noinline]] bool add_arrays(const JsonTree& document) {
    if (try_single_field(document)) return true;
    const auto found = tuples_of(schema_.layout_, document, record_rows_max);
    if (!found) return false;
    rows_.reserve(rows_.size() + found->tuples.size());
    correlated_ = correlated_ || found->correlated;
    for (const std::string& tuple : found->tuples) rows_.push_back(row_with(tuple));
    return true;
  }

  [[gnu::noinline]] void make_distinct() {
    std::ranges::sort(rows_, {}, &IndexRow::key);
    rows_.erase(std::unique(rows_.begin(), rows_.end()), rows_.end());
  }

  bool add_value(const JsonTree& document) {
    ++values_;
    if (!try_single_row(document) && !add_arrays(document)) return false;
    if (rows_.size() > 1) make_distinct();
    std::size_t bytes = 0;
    for (const IndexRow& row : rows_) bytes += row.key.size();
    return rows_.size() <= record_rows_max && bytes <= record_row_bytes_max;
  }

  const IndexSchema& schema_;
  std::string_view partition_;
  std::string_view key_;
  std::size_t values_ = 0;
  bool correlated_ = false;
  std::vector<IndexRow> rows_;
};

std::string RowLinks::encode() const {
  std::string bytes;
  if (!correlated && previous.empty() && next.empty()) return bytes;
  put_varint(bytes, correlated ? 1 : 0);
  put_sized(bytes, previous);
  put_sized(bytes, next);
  return bytes;
}

std::optional<RowLinks> RowLinks::decode(std::string_view bytes) {
  if (bytes.empty()) return RowLinks();
  Reader reader(bytes);
  const RowLinks links{reader.varint_up_to(1) == 1, reader.sized(), reader.sized()};
  if (!reader.finished()) return std::nullopt;
  return links;
}

ParsedRecord::ParsedRecord(const std::vector<Sibling>& live) : live_(live) {
  if (std::ranges::count(live, false, &Sibling::removed) != 1) return;
  const Sibling& only = *std::ranges::find(live, false, &Sibling::removed);
  parsed_ = only.kind == EntryKind::value && tree_.parse_object(only.value.view());
}

std::string_view path_of_field(std::string_view field) {
  return field.substr(field.starts_with('-') ? 1 : 0);
}

std::string index_prefix(std::uint64_t id, std::uint64_t generation) {
  std::string prefix(1, index_row_tag);
  put_big64(prefix, id);
  put_big64(prefix, generation);
  return prefix;
}

Status check_index_fields(const std::vector<std::string>& fields) {
  std::vector<JsonPath> paths;
  for (const std::string& field : fields) {
    Result<JsonPath> path = parse_path(path_of_field(field));
    if (!path) return path.error();
    if (std::ranges::count(paths, *path) > 0)
      return Error{ErrorCode::invalid_argument, "the index has the field " + field + " twice"};
    paths.push_back(*std::move(path));
  }
  return {};
}

IndexSchema::IndexSchema(const cluster::IndexDefinition& definition, std::uint64_t generation)
    : prefix_(index_prefix(definition.id, generation)),
      generation_(generation),
      version_(definition.version),
      delimiter_(definition.delimiter) {
  for (const std::string& field : definition.fields) {
    JsonPath path = split_path(path_of_field(field));
    if (version_ > 1 && std::ranges::count(top_names_, path.front()) > 0)
      layout_.per_element = true;
    for (const std::string& name : path)
      if (version_ == 1 && subscript_of(name)) layout_.subscripts = Subscripts::ignored;
    top_names_.push_back(path.front());
    const bool ignore_case = definition.ignores_case(layout_.fields.size());
    layout_.fields.push_back({std::move(path), field.starts_with('-'), ignore_case});
  }
}

std::optional<std::string_view> IndexSchema::partition_of(std::string_view key) const {
  if (delimiter_.empty()) return std::string_view();
  const std::size_t at = key.find(delimiter_);
  if (at == std::string_view::npos) return std::nullopt;
  return key.substr(0, at + delimiter_.size());
}

std::optional<std::string_view> IndexSchema::key_at(std::string_view position) const {
  for (const IndexedField& field : layout_.fields) {
    const std::size_t size = term_size(position, field.descending);
    if (size == 0) return std::nullopt;
    position.remove_prefix(size);
  }
  return position;
}

std::vector<std::string> IndexSchema::marker_rows(std::string_view partition,
                                                  std::string_view key) const {
  std::vector<std::string> rows{
      std::string(prefix_).append(partition).append(correlated_marker).append(key)};
  for (IndexRow& row : RowBuilder(*this, partition, key).oversized_rows())
    rows.push_back(std::move(row.key));
  return rows;
}

std::string IndexSchema::oversized_prefix() const {
  if (delimiter_.empty()) return prefix_ + oversized_marker;
  return (prefix_ + delimiter_).append(oversized_list_marker);
}

bool IndexSchema::for_each_value(const std::vector<Sibling>& live,
                                 const std::function<bool(std::string_view)>& visit) const {
  for (const Sibling& entry : live)
    if (!entry.removed && entry.kind == EntryKind::value && !visit(entry.value.view()))
      return false;
  if (!is_document_record(live)) return true;
  // A field that expires can uncover another, so the document is rendered for each period.
  const std::vector<Sibling> entries = entries_below(live, top_names_);
  const std::uint64_t end = rows_expiry(live);
  std::set<std::uint64_t> times{0};
  for (const Sibling& entry : entries)
    if (entry.expires != end) times.insert(entry.expires);
  return std::ranges::all_of(times, [&](std::uint64_t time) {
    const std::string text = document_text(entries, time);
    return visit(text.empty() ? std::string_view("{}") : text);
  });
}

[[gnu::flatten]] RecordRows IndexSchema::rows_of(std::string_view key,
                                                 const ParsedRecord& record) const {
  const std::optional<std::string_view> partition = partition_of(key);
  if (!partition || record.live().empty()) return {};
  RowBuilder rows(*this, *partition, key);
  if (rows.add_record(record)) return {rows.finish(), false};
  return {rows.oversized_rows(), true};
}

RecordRows IndexSchema::rows_of_value(std::string_view key, const JsonTree& document) const {
  const std::optional<std::string_view> partition = partition_of(key);
  if (!partition) return {};
  RowBuilder rows(*this, *partition, key);
  if (rows.add_only(document)) return {rows.finish(), false};
  return {rows.oversized_rows(), true};
}

[[gnu::flatten]] bool IndexSchema::has_same_fields(const ParsedRecord& a,
                                                   const ParsedRecord& b) const {
  // In version 1, the size of the other fields matters too.
  if (version_ == 1 || a.only_value() == nullptr || b.only_value() == nullptr) return false;
  return std::ranges::all_of(top_names_, [&](const std::string& name) {
    const auto text_in = [&name](const JsonTree& tree) {
      const std::optional<JsonTree::Node> member = tree.member(JsonTree::root, name);
      return member ? tree.text(*member) : std::string_view();
    };
    return text_in(*a.only_value()) == text_in(*b.only_value());
  });
}

std::uint64_t rows_expiry(const std::vector<Sibling>& live) {
  std::uint64_t last = 0;
  for (const Sibling& entry : live) {
    if (entry.removed) continue;
    if (entry.expires == 0) return 0;
    last = std::max(last, entry.expires);
  }
  return last;
}

}  // namespace ouro::kv
