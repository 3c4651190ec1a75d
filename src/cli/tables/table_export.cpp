// `ouro export --table`: writes the items of a table as a data file of AWS's exports. It scans the
// table's bucket, because DynamoDB's Scan offers no snapshot.
#include "cli/exit_code.hpp"
#include "cli/interchange/files.hpp"
#include "cli/interchange/record.hpp"
#include "cli/plural.hpp"
#include "cli/progress.hpp"
#include "cli/report.hpp"
#include "cli/tables/table_client.hpp"
#include "cli/tables/table_transfer.hpp"
#include "dynamodb/keys.hpp"
#include "dynamodb/stored.hpp"

#include <zlib.h>

#include <array>
#include <utility>

namespace ouro::cli {
namespace {

/// The lines of a data file, optionally as one gzip member.
class DataFileWriter {
 public:
  DataFileWriter(OutputFile& file, bool compresses) : file_(file), compresses_(compresses) {
    constexpr int gzip_wrapper = 16, memory_level = 8;
    deflateInit2(&stream_, Z_DEFAULT_COMPRESSION, Z_DEFLATED, MAX_WBITS + gzip_wrapper,
                 memory_level, Z_DEFAULT_STRATEGY);  // deflate() reports a failure of this
  }
  ~DataFileWriter() { deflateEnd(&stream_); }
  DataFileWriter(const DataFileWriter&) = delete;
  DataFileWriter& operator=(const DataFileWriter&) = delete;

  /// `listed` is an entry of a scan with values.
  Status add(const Json& listed) {
    std::string line = R"({"Item":)";
    if (!dynamodb::append_stored_as_wire(line, listed_value(listed)))
      return Error{ErrorCode::corruption,
                   "key " + quoted_excerpt(listed_key(listed)) + " does not hold an item"};
    return write(std::move(line) + "}\n", Z_NO_FLUSH);
  }

  Status commit() {
    const Status finished = write("", Z_FINISH);
    return finished ? file_.commit() : finished;
  }

 private:
  Status write(std::string text, int flush) {
    if (!compresses_) return file_.write(text);
    stream_.next_in = reinterpret_cast<Bytef*>(text.data());
    stream_.avail_in = static_cast<uInt>(text.size());
    do {
      stream_.next_out = reinterpret_cast<Bytef*>(buffer_.data());
      stream_.avail_out = static_cast<uInt>(buffer_.size());
      if (deflate(&stream_, flush) == Z_STREAM_ERROR)
        return Error{ErrorCode::io, "cannot compress the export: out of memory"};
      const Status written = file_.write({buffer_.data(), buffer_.size() - stream_.avail_out});
      if (!written) return written.error();
    } while (stream_.avail_out == 0);
    return {};
  }

  OutputFile& file_;
  const bool compresses_;
  z_stream stream_{};
  std::array<char, 16'384> buffer_{};
};

/// Returns the exit code.
int write_table_items(const ScanArguments& scan, DataFileWriter& writer, std::uint64_t& count) {
  Progress progress("exporting items", 0);
  return for_each_key(scan, true, [&](const Json& listed) {
    const Status added = writer.add(listed);
    if (!added) say_error(added.error().message, "");
    progress.set(++count);
    return added.has_value();
  });
}

}  // namespace

int export_table(ScanArguments scan, const std::string& table, const std::string& path) {
  if (scan.bucket.empty()) scan.bucket = default_table_bucket;
  scan.offers_partial = false;
  const Result<Connection> connection = connect(scan.reach.nodes, scan.reach.connection);
  if (!connection) return tell_failure(connection.error(), false);
  const TableClient tables(*connection, scan.bucket,
                           std::chrono::milliseconds(scan.reach.timeout_ms));
  const TableClient::Response before = tables.describe(table);
  if (!before) return report_table_failure(before.error());
  scan.prefix = dynamodb::table_prefix(before->at("TableName").get<std::string>());

  const Result<std::unique_ptr<OutputFile>> file = OutputFile::open(path);
  if (!file) return tell_failure(file.error(), false);
  DataFileWriter writer(**file, path.ends_with(".gz"));
  std::uint64_t count = 0;
  if (const int code = write_table_items(scan, writer, count); code != done) return code;
  // A scan of the bucket does not notice that the table is deleted meanwhile.
  const TableClient::Response after = tables.describe(table);
  if (!after) return report_table_failure(after.error());
  if (after->at("TableId") != before->at("TableId")) {
    say_error("the table was replaced during the export", "run the export again");
    return failed;
  }
  if (const Status kept = writer.commit(); !kept) return tell_failure(kept.error(), false);
  say("exported " + with_noun(count, "item"));
  return done;
}

}  // namespace ouro::cli
