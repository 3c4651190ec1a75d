// `ouro get`, `ouro put` and `ouro del`.
#pragma once

#include "cli/commands/command_set.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace ouro::cli {

/// The value's bytes go to standard output, all else to standard error.
struct KeyCommand {
  enum class What { get, put, del } what = What::get;
  std::string bucket;
  std::string key;
  std::string value;  ///< As typed: text, @FILE or -.
  std::optional<std::string> content_type;
  std::optional<std::string> context;
  std::optional<unsigned> r;
  std::optional<unsigned> w;
  std::string consistency;
  std::optional<std::uint64_t> ttl_seconds;
  bool siblings = false;
  bool verbose = false;
  Reach reach;
  // Conditions of a write to a strong bucket.
  std::optional<std::string> if_match{};
  bool if_absent = false;
  std::optional<std::string> fence{};  ///< NAME:TOKEN
  std::optional<std::string> lease{};
  bool keep_ttl = false;  ///< --ttl keep
};

}  // namespace ouro::cli
