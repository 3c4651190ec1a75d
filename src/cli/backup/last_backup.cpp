#include "cli/backup/last_backup.hpp"

#include "cli/report.hpp"
#include "cli/terminal_text.hpp"
#include "client/rate_limit_wait.hpp"
#include "cluster/state/state.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <string_view>
#include <system_error>

namespace ouro::cli {

// An S3 URL with credentials cannot be opened, and the S3 options are left out.
std::string recorded_destination(const std::string& destination) {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::absolute(destination, error);
  const bool as_given = destination.starts_with("s3://") || error;
  std::string text = escaped(as_given ? destination : path.lexically_normal().string());
  if (text.size() <= cluster::StateLimits::backup_destination_bytes) return text;
  constexpr std::string_view ellipsis = "...";
  std::size_t end = cluster::StateLimits::backup_destination_bytes - ellipsis.size();
  while ((static_cast<unsigned char>(text[end]) & 0xc0U) == 0x80) --end;  // within a character
  text.resize(end);
  return text.append(ellipsis);
}

void record_last_backup(const Reach& reach, const backup::Summary& summary,
                        const std::string& destination) {
  std::fflush(stdout);
  Request request =
      Request::post("/v1/backup/last", Json{{"id", summary.id},
                                            {"destination", recorded_destination(destination)},
                                            {"started_us", summary.started},
                                            {"finished_us", summary.finished},
                                            {"keys", summary.keys},
                                            {"bytes", summary.bytes}});
  request.method = "PUT";
  Result<client::Client> client = client_for(reach);
  const Result<client::Answer> answer =
      client ? client::send_within_rate_limit([&] { return ask(*client, reach, request); })
             : Result<client::Answer>(client.error());
  if (answer && answer->ok()) return;
  say(fmt::format("warning: the backup succeeded, but the cluster's monitoring may not show it: {}",
                  answer ? fmt::format("{} ({} {})", answer->detail, answer->status, answer->code)
                         : answer.error().message));
}

}  // namespace ouro::cli
