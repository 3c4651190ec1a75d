// What is asked for, and what is had, when any node tells something of all nodes?
#pragma once

#include "runtime/clock.hpp"

#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api {

/// Names a document and says which of it is wanted: decoded query parameters, in order.
struct DocumentRequest {
  std::string name;
  std::vector<std::pair<std::string, std::string>> parameters{};

  /// The value of a parameter; empty if it is absent.
  std::string parameter(std::string_view wanted) const {
    for (const auto& [key, value] : parameters)
      if (key == wanted) return value;
    return {};
  }
};

/// What one node says about itself, or why it does not.
struct NodeDocument {
  std::string node;    ///< Its name.
  WallTime as_of = 0;  ///< By that node's clock.
  std::string text;    ///< A JSON object.
  std::string error;   ///< A few words; empty: `text` is there.
  /// How far its clock is ahead of the asking node's, within half of the time that asking took.
  Duration clock_ahead{};
};

}  // namespace ouro::api
