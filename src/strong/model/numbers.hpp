// The adds and numeric compares of transactions, on the text of a stored number. Pure.
//
// They use 64-bit integers, or exact decimals if the request has its operand in `value`.
#pragma once

#include "strong/request.hpp"

#include <compare>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace ouro::strong {

/// Significant digits of a decimal addend or sum.
constexpr std::size_t decimal_digits_max = 38;

bool is_decimal(const Operation& operation);
bool is_decimal(const Compare& compare);

/// These fail with invalid_argument if a decimal operand is malformed or out of range.
std::optional<Failure> check_decimal(const Operation& operation);
std::optional<Failure> check_decimal(const Compare& compare);

/// The text of the sum. Fails with not_a_number or overflow.
Outcome<std::string> add_number(std::string_view stored, const Operation& add);

/// The order of `stored` against the operand. Fails with not_a_number.
Outcome<std::strong_ordering> compare_number(std::string_view stored, const Compare& compare);

}  // namespace ouro::strong
