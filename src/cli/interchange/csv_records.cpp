#include "cli/interchange/csv_records.hpp"

#include "api/http/json_text.hpp"
#include "api/http/text.hpp"
#include "cli/interchange/csv_scanner.hpp"
#include "cli/interchange/record_builder.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace ouro::cli {
namespace {

constexpr std::uint64_t header_line_max = 50;
constexpr std::size_t header_size_max = 65'536;

/// "Content Type " and "content-type" both become "content_type". Metadata names keep their dashes.
std::string column_name(std::string_view title) {
  std::string name(api::trimmed(title));
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (name.starts_with(meta_field_prefix)) return name;
  for (char& c : name) c = c == ' ' || c == '-' ? '_' : c;
  return name == "contenttype" ? "content_type" : name;
}

bool is_blank_cell(const std::string& cell) { return api::trimmed(cell).empty(); }

bool is_header_row(const CsvRow& row, const ImportOptions& options) {
  std::set<std::string> names;
  for (const std::string& cell : row.cells) names.insert(column_name(cell));
  const auto has = [&names](const std::string& chosen, const std::string& usual) {
    if (!chosen.empty()) return names.contains(column_name(chosen));
    return names.contains(usual) || names.contains(usual + "_base64");
  };
  // No column is known, so only their number tells the header from a title.
  if (options.generate_keys && options.value_field.empty())
    return names.size() - names.count("") > (options.delimiter != '\0' ? 0U : 1U);
  if (!options.generate_keys && !has(options.key_field, "key")) return false;
  if (!options.stores_whole_records())
    return has(options.value_field, "value") ||
           (options.value_field.empty() && names.contains("member"));
  return row.cells.size() > 1 || options.delimiter != '\0';
}

/// The dialects in which the next row of `input` is a header. Consumes nothing.
std::vector<CsvDialect> header_dialects(TextInput& input, const ImportOptions& options) {
  const std::string_view text = input.ahead(header_size_max).substr(0, header_size_max);
  const std::string delimiters =
      options.delimiter == '\0' ? std::string(",;\t|") : std::string(1, options.delimiter);
  std::vector<CsvDialect> dialects;
  for (const char delimiter : delimiters) {
    const auto row_in = [text, delimiter](bool padded) {
      TextInput copy(source_of(text, 1024));
      return read_csv_row(copy, {delimiter, padded});
    };
    const Result<CsvRow> plain = row_in(false);
    if (!plain || plain->cells.empty()) continue;
    const auto is_padded = [](const std::string& cell) { return cell.starts_with(' '); };
    const bool padded = plain->cells.size() > 1 &&
                        std::all_of(plain->cells.begin() + 1, plain->cells.end(), is_padded);
    const Result<CsvRow> row = padded ? row_in(true) : plain;
    if (row && is_header_row(*row, options)) dialects.push_back({delimiter, padded});
  }
  return dialects;
}

/// Consumes a line and returns its start.
std::string skip_title_line(TextInput& input) {
  constexpr std::size_t kept_max = 100;
  std::string start;
  for (std::optional<char> c = input.peek(); c; c = input.peek()) {
    input.skip(1);
    if (*c == '\r' && input.peek() == '\n') input.skip(1);
    if (*c == '\r' || *c == '\n') break;
    if (start.size() < kept_max) start += *c;
  }
  return start;
}

class CsvRecordReader final : public RecordReader {
 public:
  CsvRecordReader(TextInput input, const ImportOptions& options, CsvDialect dialect)
      : input_(std::move(input)), options_(options), builder_(options, true), dialect_(dialect) {}

  Status read_header() {
    Result<CsvRow> row = read_csv_row(input_, dialect_);
    if (!row) return row.error();
    std::set<std::string> seen;
    for (const std::string& cell : row->cells) {
      if (!api::is_utf8(cell)) return not_utf8(row->line, cell);
      if (options_.generate_keys && looks_numeric(cell))
        builder_.warn_once(
            row->line,
            "this row has numbers, but is read as the header; add a header row if it is a record");
      std::string name = column_name(cell);
      if (!name.empty() && !seen.insert(name).second)
        return line_error(row->line, "column " + quoted_excerpt(cell) + " appears twice");
      for (const std::string* const chosen : {&options_.key_field, &options_.value_field})
        if (!chosen->empty() && name == column_name(*chosen)) name = *chosen;
      names_.push_back(std::move(name));
    }
    titles_ = std::move(row->cells);
    return read_column_types(row->line);
  }

  Result<std::optional<ImportRecord>> next() override {
    for (;;) {
      Result<CsvRow> row = read_csv_row(input_, dialect_);
      if (!row) return row.error();
      if (row->cells.empty()) {
        warn_about_numbers();
        return std::optional<ImportRecord>();
      }
      if (std::ranges::all_of(row->cells, is_blank_cell)) continue;
      if (const Status valid = check_row(*row); !valid) return valid.error();
      Result<std::string> json = options_.stores_whole_records() ? json_of(*row) : std::string();
      if (!json) return json.error();
      InputObject object = object_of(*std::move(row));
      object.text = *std::move(json);
      Result<ImportRecord> record = builder_.build(std::move(object));
      if (!record) return record.error();
      warn_about_accidents(*record);
      return std::optional(*std::move(record));
    }
  }

 private:
  struct Column {
    std::optional<ColumnType> type{};
    std::uint64_t numbers = 0, texts = 0;  // cells so far, if it has no type
  };

  Status read_column_types(std::uint64_t line) {
    columns_.resize(titles_.size());
    for (const TypedColumn& typed : options_.column_types) {
      const auto title = std::ranges::find(titles_, column_name(typed.name), column_name);
      if (title == titles_.end())
        return line_error(line, "the header has no column " + quoted_excerpt(typed.name) +
                                    ", which --column-type names");
      columns_[static_cast<std::size_t>(title - titles_.begin())].type = typed.type;
    }
    return {};
  }

  void observe(const CsvRow& row, std::size_t index) {
    Column& column = columns_[index];
    const std::string_view cell = api::trimmed(row.cells[index]);
    // Spreadsheets use semicolons in the locales in which 1.234 is a whole number.
    if (column.type == ColumnType::number && dialect_.delimiter == ';' && cell.size() > 4 &&
        cell[cell.size() - 4] == '.')
      builder_.warn_once(row.line, "the dots in column " + quoted_excerpt(titles_[index]) +
                                       " are read as decimal points, not as thousands separators");
    if (!column.type && !is_missing_cell(cell))
      ++(looks_numeric(cell) ? column.numbers : column.texts);
  }

  void warn_about_numbers() const {
    constexpr std::size_t listed_bytes_max = 2000;
    std::string listed;
    for (std::size_t i = 0; i < columns_.size() && listed.size() < listed_bytes_max; ++i)
      if (columns_[i].numbers > columns_[i].texts && names_[i] != options_.key_field)
        listed.append(listed.empty() ? "" : ", ").append(quoted_excerpt(api::trimmed(titles_[i])));
    if (!listed.empty())
      options_.warn(
          "numbers are stored as strings, which numeric queries do not match; pass --column-type "
          "NAME=number, or NAME=string, for " +
          listed);
  }

  static Error not_utf8(std::uint64_t line, std::string_view column) {
    return line_error(line, "column " + quoted_excerpt(column) +
                                " is not UTF-8; pass --encoding, such as --encoding windows-1252");
  }

  Status check_row(const CsvRow& row) const {
    if (row.cells == titles_) return line_error(row.line, "the header row appears again");
    for (std::size_t i = 0; i < row.cells.size(); ++i) {
      if (i < names_.size() && !names_[i].empty()) {
        if (!api::is_utf8(row.cells[i])) return not_utf8(row.line, titles_[i]);
      } else if (!is_blank_cell(row.cells[i]) && (i > 0 || options_.stores_whole_records())) {
        // An untitled first column is the row index that data frame libraries write.
        return line_error(row.line,
                          fmt::format("column {} holds {} but has no header; name the column, or "
                                      "quote the cell that contains the delimiter",
                                      i + 1, quoted_excerpt(row.cells[i])));
      }
    }
    for (std::size_t i = row.cells.size(); i < names_.size(); ++i) {
      if (names_[i].empty()) continue;
      const std::string problem = "the row ends before column " + quoted_excerpt(titles_[i]);
      if (is_required(names_[i])) return line_error(row.line, problem);
      if (options_.stores_whole_records() && !columns_[i].type)
        return line_error(row.line, problem + "; if rows may omit it, give it a --column-type");
    }
    return {};
  }

  bool is_required(const std::string& name) const {
    return name == (options_.key_field.empty() ? "key" : options_.key_field) ||
           name == (options_.value_field.empty() ? "value" : options_.value_field);
  }

  /// An empty cell counts as absent, unless it is the only source of the key or the value.
  InputObject object_of(CsvRow row) const {
    InputObject object;
    object.line = row.line;
    row.cells.resize(names_.size());
    for (std::size_t i = 0; i < names_.size(); ++i)
      if (!names_[i].empty() && !row.cells[i].empty())
        object.fields.push_back({names_[i], InputField::Kind::string, std::move(row.cells[i])});
    for (const std::string& name : names_)
      if (is_required(name) && object.find(name) == nullptr &&
          object.find(name + "_base64") == nullptr)
        object.fields.push_back({name, InputField::Kind::string, ""});
    if (object.find("value") == nullptr && object.find("value_base64") == nullptr &&
        std::ranges::find(names_, "value_base64") != names_.end())
      object.fields.push_back({"value", InputField::Kind::string, ""});
    return object;
  }

  Result<std::string> json_of(const CsvRow& row) {
    std::string text;
    for (std::size_t i = 0; i < names_.size(); ++i) {
      if (names_[i].empty()) continue;
      if (i >= row.cells.size()) {
        builder_.warn_once(row.line,
                           "a row is shorter than the header, so its record lacks fields");
        break;
      }
      text += text.empty() ? '{' : ',';
      api::put_json_text(text, api::trimmed(titles_[i]));
      text += ':';
      const Result<std::string> value =
          cell_as_json(row.cells[i], columns_[i].type.value_or(ColumnType::string));
      if (!value)
        return line_error(row.line,
                          fmt::format("column {} is {}; expected {}", quoted_excerpt(titles_[i]),
                                      quoted_excerpt(row.cells[i]), value.error().message));
      text += *value;
      observe(row, i);
    }
    return text + '}';
  }

  void warn_about_accidents(const ImportRecord& record) {
    const std::string& value = record.values.front().bytes;
    if (api::trimmed(record.key) != record.key)
      builder_.warn_once(record.line, "a key starts or ends with a space, which is kept");
    const std::string name = column_name(record.key);
    if (name == "total" || name == "totals" || name == "grand_total" || name == "sum")
      builder_.warn_once(record.line, "the row looks like a totals row, but is stored as key " +
                                          quoted_excerpt(record.key));
    else if (value.empty())
      builder_.warn_once(record.line, "a row has no value; its key is stored with an empty one");
    else if (api::trimmed(value) != value)
      builder_.warn_once(record.line, "a value starts or ends with a space, which is kept");
  }

  TextInput input_;
  const ImportOptions& options_;
  RecordBuilder builder_;
  const CsvDialect dialect_;
  std::vector<std::string> titles_;  // as written
  std::vector<std::string> names_;   // as the builder knows them
  std::vector<Column> columns_;
};

Error no_header_row(std::uint64_t line, std::string_view text, const ImportOptions& options) {
  std::string columns = quoted_excerpt(options.key_field.empty() ? "key" : options.key_field);
  if (options.generate_keys)
    columns = options.value_field.empty() ? "several columns" : quoted_excerpt(options.value_field);
  else if (!options.stores_whole_records())
    columns +=
        " and " + quoted_excerpt(options.value_field.empty() ? "value" : options.value_field);
  return line_error(line, fmt::format("{} is neither JSON nor a CSV header with {}; add a header "
                                      "row, or pass --key-field, --value-field or --delimiter",
                                      quoted_excerpt(text), columns));
}

}  // namespace

Result<std::unique_ptr<RecordReader>> csv_records(TextInput input, const ImportOptions& options) {
  std::uint64_t title_line = 0;
  std::string title;
  while (input.peek() && input.line() <= header_line_max) {
    const std::uint64_t line = input.line();
    const std::vector<CsvDialect> dialects = header_dialects(input, options);
    if (dialects.size() > 1)
      return line_error(line, "the header row can be split in several ways; pass --delimiter");
    if (dialects.empty()) {
      std::string skipped = skip_title_line(input);
      const bool has_text =
          skipped.find_first_not_of(" \t,;|") != std::string::npos && !skipped.starts_with("sep=");
      if (title_line == 0 && has_text) {
        title_line = line;
        title = std::move(skipped);
      }
      continue;
    }
    if (title_line != 0)
      options.warn(fmt::format("line {} is the header row; ignoring the text above it", line));
    auto reader = std::make_unique<CsvRecordReader>(std::move(input), options, dialects.front());
    if (const Status header = reader->read_header(); !header) return header.error();
    return std::unique_ptr<RecordReader>(std::move(reader));
  }
  if (!input.peek() && input.error()) return line_error(input.line(), input.error()->message);
  return no_header_row(std::max<std::uint64_t>(title_line, 1), title, options);
}

}  // namespace ouro::cli
