#include "net/os/journal.hpp"

#include "net/os/this_process.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <string>

namespace ouro::net {
namespace {

/// A child inherits the variable even if its standard error is redirected.
bool standard_error_is_journal() {
  struct stat status {};
  return ::fstat(STDERR_FILENO, &status) == 0 &&
         environment("JOURNAL_STREAM") ==
             std::to_string(status.st_dev) + ":" + std::to_string(status.st_ino);
}

}  // namespace

std::string_view journal_prefix(JournalPriority priority) {
  static const bool is_journal = standard_error_is_journal();
  // Info is the unit's default, which SyslogLevel= can change.
  constexpr std::array<std::string_view, 5> prefixes{"<2>", "<3>", "<4>", "", "<7>"};
  return is_journal ? prefixes[static_cast<std::size_t>(priority)] : std::string_view();
}

}  // namespace ouro::net
