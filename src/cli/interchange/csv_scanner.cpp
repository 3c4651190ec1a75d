#include "cli/interchange/csv_scanner.hpp"

#include "cli/interchange/record.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace ouro::cli {
namespace {

class RowScanner {
 public:
  RowScanner(TextInput& input, CsvDialect dialect)
      : input_(input), dialect_(dialect), cell_ends_{'\r', '\n', dialect.delimiter} {
    row_.line = input.line();
  }

  Result<CsvRow> scan() {
    for (bool more = input_.peek().has_value(); more;) {
      if (row_.cells.size() == import_fields_max)
        return line_error(row_.line,
                          fmt::format("the row has more than {} columns", import_fields_max));
      if (const Status cell = scan_cell(row_.cells.emplace_back()); !cell) return cell.error();
      more = accept(dialect_.delimiter);
      if (more && dialect_.padded) accept(' ');
    }
    const bool after_cr = accept('\r');
    if (!accept('\n') && !after_cr && input_.error())
      return line_error(input_.line(), input_.error()->message);
    return std::move(row_);
  }

 private:
  bool accept(char c) {
    if (input_.peek() != c) return false;
    input_.skip(1);
    return true;
  }

  Error cell_error(std::string_view problem) const {
    if (!input_.peek() && input_.error()) return line_error(input_.line(), input_.error()->message);
    return line_error(row_.line, fmt::format("column {} {}", row_.cells.size(), problem));
  }

  /// Appends to `cell` up to the next of `stops` or the end of the input.
  Status take_until(std::string_view stops, std::string& cell) {
    for (std::string_view text = input_.ahead(); !text.empty(); text = input_.ahead()) {
      const std::size_t size = std::min(text.find_first_of(stops), text.size());
      cell += text.substr(0, size);
      input_.skip(size);
      row_size_ += size + 1;
      if (row_size_ > import_record_max)
        return cell_error(fmt::format("makes the row larger than {} MiB; is a quote not closed?",
                                      import_record_max >> 20));
      if (size < text.size()) break;
    }
    return {};
  }

  Status scan_cell(std::string& cell) {
    if (!accept('"')) return take_until(cell_ends_, cell);
    for (;; cell += '"') {
      if (Status taken = take_until("\"", cell); !taken) return taken;
      if (!accept('"')) return cell_error("has a quote that is never closed");
      if (!accept('"')) break;
    }
    while (accept(' ')) continue;
    const std::optional<char> next = input_.peek();
    if (!next || cell_ends_.contains(*next)) return {};
    return cell_error("has text after its closing quote; write a quote within quotes as \"\"");
  }

  TextInput& input_;
  const CsvDialect dialect_;
  const std::string cell_ends_;
  CsvRow row_;
  std::size_t row_size_ = 0;
};

}  // namespace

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

Result<CsvRow> read_csv_row(TextInput& input, CsvDialect dialect) {
  while (dialect.comments && input.peek() == '#') skip_title_line(input);
  return RowScanner(input, dialect).scan();
}

}  // namespace ouro::cli
