#include "strong/leader/log/stream_server.hpp"

#include "dynamodb/keys.hpp"
#include "strong/leader/log/log_scans.hpp"

#include <algorithm>
#include <utility>

namespace ouro::strong {
namespace {

/// Requires that the log is applied up to `page.latest`.
void read_stream_page(TermContext& term, CallHandle call, const StreamCall& request,
                      StreamPage page) {
  const Ticket seen = term.journal.last();
  const StreamRow* const row = term.journal.change_log().streams().find(request.stream);
  page.next = request.from.value_or(StreamPosition());
  const auto span = std::ranges::find(page.spans, request.depth, &StreamSpan::depth);
  if (row == nullptr || span == page.spans.end()) return term.calls.respond_read(call, seen, page);

  const std::uint64_t end = span->end.value_or(page.latest + 1);
  // Spans are only appended, but a trim may have followed their copy.
  span->retained = row->spans.at(static_cast<std::size_t>(span - page.spans.begin())).retained;
  const StreamPosition oldest = span->retained;
  page.next = std::max(request.from.value_or(oldest), StreamPosition{span->first});
  if (page.next < oldest || (request.from && page.next.position > page.latest + 1))
    return term.calls.respond_read(
        call, seen,
        Failure{FailureCode::cursor_too_old,
                "the records of the stream at this position are not kept"});
  if (request.limit == 0 || page.next.position >= end)
    return term.calls.respond_read(call, seen, page);
  auto read = [scan = RecordScan{row->stream, end, request.limit, term.effects.rows().snapshot()},
               start = std::move(page)](const Rows& rows) {
    return scan_records(rows, scan, start);
  };
  term.effects.offload(std::move(read), [&term, call, seen](const ShardResponse& response) {
    term.calls.respond_read(call, seen, response);
  });
}

void describe_stream(TermContext& term, CallHandle call, const StreamCall& request) {
  const StreamTable& streams = term.journal.change_log().streams();
  StreamPage page{.epoch = streams.epoch(), .latest = term.journal.position().count};
  if (const StreamRow* const row = streams.find(request.stream)) page.spans = row->spans;
  for (const StreamSpan& span : page.spans)
    page.oldest = std::max(page.oldest, span.retained.position + 1);
  term.journal.after_apply([&term, call, request, described = std::move(page)]() mutable {
    read_stream_page(term, call, request, std::move(described));
  });
}

}  // namespace

void serve_stream(TermContext& term, CallHandle call, const StreamCall& request) {
  const StreamRow* const row = term.journal.change_log().streams().find(request.stream);
  if (!request.settled || row == nullptr) return describe_stream(term, call, request);
  // A prepared transaction may have been acknowledged already.
  term.holds.after_writers(rows_of(keys_of(TxnRange{dynamodb::table_prefix(row->table)})),
                           call.deadline, [&term, call, request](bool ended) {
                             if (!ended) return term.calls.respond(call, holds_timed_out());
                             describe_stream(term, call, request);
                           });
}

}  // namespace ouro::strong
