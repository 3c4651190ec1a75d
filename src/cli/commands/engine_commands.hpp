// `ouro engine dump|verify|stats|repair`: the files of a node that is stopped.
#pragma once

#include "base/file_system.hpp"
#include "base/result.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace ouro::cli {

struct EngineCommand {
  enum class What { dump, verify, stats, repair } what = What::stats;
  std::string directory;
  std::string table;  ///< Empty: all.
  std::string from;   ///< As typed: text with escapes, or 0x and digits.
  std::optional<std::uint64_t> limit;
  std::vector<std::string> tables;    ///< NAME or NAME:token, in the order of their creation.
  std::string key_file, key_command;  ///< Of an encrypted node.
  bool keys_only = false;
  bool dry_run = false;
  bool salvage = false;
  bool yes = false;
  bool json = false;
};

/// Each returns the exit code. Data goes to standard output, all else to standard error.
int run_dump(FileSystem& files, const EngineCommand& command);
int run_verify(FileSystem& files, const EngineCommand& command);
int run_stats(FileSystem& files, const EngineCommand& command);
int run_repair(FileSystem& files, const EngineCommand& command);

/// Tells of an error with what can be done about it, and returns the exit code for it.
int tell_engine_error(FileSystem& files, const EngineCommand& command, const Error& error);

/// True unless writing to standard output failed, which it tells of.
bool print_all(const std::string& text);

}  // namespace ouro::cli
