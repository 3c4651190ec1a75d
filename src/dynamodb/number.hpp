// DynamoDB's numbers: 38 significant digits, and magnitudes from 1E-130 to below 1E+126.
//
// A canonical number is the one JSON text of its value. It has an exponent only in place of more
// than 12 zeros, which bounds the size of a stored item.
#pragma once

#include "dynamodb/error.hpp"

#include <compare>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::dynamodb {

/// Also accepts forms that JSON lacks, such as "+1", ".5" and "007".
Result<std::string> canonical_number(std::string_view text);

// These require canonical numbers.
Result<std::string> add_numbers(std::string_view a, std::string_view b);
Result<std::string> subtract_numbers(std::string_view a, std::string_view b);
std::strong_ordering compare_numbers(std::string_view a, std::string_view b);
std::size_t size_of_number(std::string_view number);
/// Without an exponent, as DynamoDB returns it.
void append_plain_number(std::string& out, std::string_view number);
/// ASCII that sorts as the numbers do.
std::string sortable_number(std::string_view number);

/// The inverse of sortable_number(). Nothing for any other text.
std::optional<std::string> number_from_sortable(std::string_view text);

}  // namespace ouro::dynamodb
