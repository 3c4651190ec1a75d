// Reads and changes the fields of values that are JSON objects. Pure.
//
// A field is named by a path, as in kv::parse_path(), which here must not lead through an array.
// Results have no white space, and their names are sorted.
#pragma once

#include "strong/request.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::strong {

constexpr std::size_t field_path_size_max = 1024;
constexpr std::size_t field_path_names_max = 16;

/// The names of a path. Fails with invalid_argument.
Outcome<std::vector<std::string>> parse_field_path(std::string_view path);

/// Fails with invalid_argument unless `patch` is a JSON object.
std::optional<Failure> check_merge_patch(std::string_view patch);

// These fail with not_a_document unless `document` is a JSON object, and with invalid_argument for
// a malformed patch, path or operand.

/// Applies a JSON merge patch (RFC 7396).
Outcome<std::string> merge_patch(std::string_view document, std::string_view patch);

struct FieldSum {
  std::string document;
  std::string sum;
};

/// Adds to a field, and creates it and its parents if they are absent or null. Also fails with
/// not_a_number, with overflow, and with not_a_document if a parent is not an object.
Outcome<FieldSum> add_to_field(std::string_view document, const Operation& add);

/// Whether the field exists, even if it is null.
Outcome<bool> has_field(std::string_view document, std::string_view path);

/// The text of a field that should be a number; "0" if it is absent or null. Also fails with
/// not_a_document if a parent is not an object.
Outcome<std::string> field_number(std::string_view document, std::string_view path);

/// Whether the field exists and has the value of `scalar`, the JSON text of a string, a number, a
/// boolean or null. Numbers are compared exactly.
Outcome<bool> field_equals(std::string_view document, std::string_view path,
                           std::string_view scalar);

}  // namespace ouro::strong
