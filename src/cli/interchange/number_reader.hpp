// Reads numbers as spreadsheets of any locale save them.
#pragma once

#include "base/result.hpp"

#include <string>
#include <string_view>

namespace ouro::cli {

/// One per file: "1.260" is a fraction, unless the file also has decimal commas.
class NumberReader {
 public:
  /// `decimal_separator` is '.' or ','. With NUL, each number must show which one it uses.
  explicit NumberReader(char decimal_separator) : separator_(decimal_separator) {}

  /// The JSON text of the number. The error's message says what was expected.
  Result<std::string> read(std::string_view text);

  /// Whether a number such as "1.260" was read as a fraction, which later ones can put in doubt.
  bool has_assumed_point() const { return !assumed_point_.empty(); }
  /// Whether a read has failed for lack of a decimal separator.
  bool needs_separator() const { return needs_separator_; }

 private:
  char separator_;
  bool needs_separator_ = false;
  std::string with_comma_;     // the latest number that needs a decimal comma
  std::string assumed_point_;  // the latest number whose dot could also separate thousands
};

/// Finds the decimal separator of a column. A number with both marks, such as 1,260.19, shows it,
/// unless another number contradicts that.
class SeparatorEvidence {
 public:
  void add(std::string_view text);
  /// The separator, if it is known and `text` is a number with either. Otherwise NUL.
  char resolve(std::string_view text) const;

 private:
  bool both_marks_ = false, needs_point_ = false, needs_comma_ = false;
};

}  // namespace ouro::cli
