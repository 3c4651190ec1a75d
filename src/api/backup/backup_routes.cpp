// /v1/backup: what `ouro backup` reads and writes.
#include "api/admin/cluster_problem.hpp"
#include "api/admin/restore_conflicts.hpp"
#include "api/backup/backup_json.hpp"
#include "api/backup/record_transfer.hpp"
#include "api/data/kv_terms.hpp"
#include "api/http/authorize.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/reservation.hpp"
#include "api/http/restore_id.hpp"
#include "api/http/routes.hpp"
#include "api/http/value_meta.hpp"
#include "base/text.hpp"
#include "kv/flow/epochs.hpp"
#include "kv/model/object.hpp"
#include "kv/model/types/member_key.hpp"
#include "runtime/backup_formats.hpp"
#include "runtime/coroutine.hpp"
#include "strong/admin.hpp"

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <utility>

namespace ouro::api {
namespace {

constexpr Duration backup_request_time = std::chrono::seconds(30);
/// Less than the command line's default timeout, so that it receives the reason for a failure.
constexpr Duration backup_record_time = std::chrono::seconds(8);
/// How long a change of restore locks waits for the other reachable nodes to learn of it.
constexpr Duration lock_announcement_time = std::chrono::seconds(2);
constexpr Duration lock_drain_time = std::chrono::seconds(4);

struct BackupQuery {
  kv::RangeRead range{};
  bool repeated = false;
  bool append = false;
  bool remove = false;
  bool missing = false;
  bool empty = false;
  bool leased = false;
  bool snapshot = true;
  std::uint64_t lock = 0;
  std::optional<Epoch> since{};
  std::uint64_t restore_id = 0;
  unsigned format = 0;  ///< See backup_format_header. 0: the command does not say.
};

/// The field that the boolean parameter `name` sets, or null if it is another parameter.
bool* backup_flag(BackupQuery& query, std::string_view name) {
  if (name == "repeated") return &query.repeated;
  if (name == "append") return &query.append;
  if (name == "remove") return &query.remove;
  if (name == "missing") return &query.missing;
  if (name == "empty") return &query.empty;
  if (name == "leased") return &query.leased;
  if (name == "snapshot") return &query.snapshot;
  if (name == "pending") return &query.range.pending;
  return nullptr;
}

/// The router has rejected the parameters that a route does not take.
Checked<BackupQuery> read_backup_query(const Call& call) {
  BackupQuery query;
  kv::RangeRead& range = query.range;
  range.bucket = call.name.bucket;
  range.generation = call.services.metadata.view()->bucket(range.bucket).generation;
  range.deadline = call.services.clock.now() + backup_request_time;
  if (const std::string_view header = call.request.head.field(backup_format_header);
      !header.empty()) {
    const auto format = parse_integer<unsigned>(header);
    if (!format) return bad_parameter(std::string(backup_format_header) + " must be a number");
    query.format = *format;
  }
  for (const auto& [name, text] : call.query) {
    if (name == "cursor") {
      range.cursor = text;
      continue;
    }
    if (name == "scope") {
      if (text != "each" && text != "local") return bad_parameter("scope must be each or local");
      if (text == "local") range.scope = cluster::Scope::local;
      continue;
    }
    if (name == "lock") {
      const Checked<std::uint64_t> id = read_restore_id(text);
      if (!id) return id.error();
      query.lock = *id;
      continue;
    }
    if (bool* const flag = backup_flag(query, name)) {
      if (auto problem = api::read_flag(name, text, *flag)) return *std::move(problem);
      continue;
    }
    const bool is_token = name == "first" || name == "last";
    const auto parsed = parse_integer<std::uint64_t>(text, is_token ? 16 : 10);
    if (!parsed)
      return bad_parameter(name +
                           (is_token ? " must be a token in hexadecimal" : " must be a number"));
    const std::uint64_t number = *parsed;
    if (is_token) (name == "first" ? range.first : range.last) = number;
    if (name == "since") query.since = number;
    if (name == "generation") range.generation = number;
    if (name == "limit") range.limit = number;
    if (name == "restore") query.restore_id = number;
  }
  return query;
}

/// Why the request's generation of the bucket cannot be used on this node.
std::optional<Problem> problem_with_generation(const Services& with, const kv::RangeRead& range) {
  const std::uint64_t generation = with.metadata.view()->bucket(range.bucket).generation;
  if (generation == range.generation) return std::nullopt;
  const bool behind = generation < range.generation;
  return problem_of(
      kv::Failure{behind ? kv::FailureCode::stale_epoch : kv::FailureCode::cursor_too_old,
                  behind ? "this node does not know that generation of the bucket yet"
                         : "the bucket was dropped or truncated meanwhile",
                  behind});
}

/// Records hold absolute expiry times, so a wrong time would drop or misdate keys for good.
std::optional<Problem> problem_with_time(const Services& with) {
  if (with.time_state() != TimeState::stepped) return std::nullopt;
  Problem problem(503, "clock_unsteady",
                  "the cluster's time has jumped; correct the clocks, or wait two minutes if the "
                  "new time is right");
  problem.retryable = true;
  return problem;
}

/// Checked after a read, because replicas tell a node of the locks that it has missed.
std::optional<Problem> problem_with_restores(const Services& with, const BackupQuery& query) {
  if (!query.since) return std::nullopt;
  return problem_with_restore_since(*with.administration.state(), *query.since);
}

Checked<std::vector<BucketGeneration>> read_scan_body(const Call& call) {
  Result<std::vector<BucketGeneration>> buckets = decode_bucket_list(call.request.body.view());
  if (!buckets) return Problem(400, "bad_body", buckets.error().message);
  const auto view = call.services.metadata.view();
  const auto strong = std::ranges::find_if(*buckets, [&view](const BucketGeneration& listed) {
    const cluster::BucketProperties& bucket = view->bucket(listed.name);
    return bucket.generation == listed.generation && bucket.conflicts == cluster::Conflicts::strong;
  });
  if (strong != buckets->end())
    return Problem(400, "bad_body",
                   "bucket " + strong->name + " is strong; read it with GET /v1/backup/records/" +
                       strong->name);
  return *std::move(buckets);
}

bool is_table_bucket(const Services& with, const std::string& bucket) {
  return with.metadata.view()->bucket(bucket).type == cluster::BucketType::dynamodb;
}

/// Items cannot be restored without the definitions of their tables, which are not records.
std::optional<Problem> problem_with_format(const Services& with, const BackupQuery& query) {
  if (query.format >= backup_format_with_tables || !is_table_bucket(with, query.range.bucket))
    return std::nullopt;
  return Problem(422, "refused",
                 "bucket " + query.range.bucket +
                     " holds tables, whose definitions this command would lose; use the ouro "
                     "command of the cluster's release. A program that saves them must send " +
                     std::string(backup_format_header) + ": " +
                     std::to_string(backup_format_with_tables) + " or higher");
}

Task<Checked<RecordPage>> read_bucket_page(const Services& with, const BackupQuery& query) {
  const kv::RangeRead& range = query.range;
  if (!is_strong_bucket(with, range.bucket)) return read_ordinary(with, range);
  return read_strong(with, range, query.leased, query.snapshot);
}

bool is_storable(const RecordValue& value) {
  constexpr std::uint64_t expiry_max = std::numeric_limits<std::int64_t>::max();
  return value.expires <= expiry_max && value.bytes.size() <= kv::value_size_max &&
         value.meta.size() <= kv::meta_size_max &&
         value.content_type.size() <= kv::content_type_size_max && is_well_formed_meta(value.meta);
}

/// Fills `batch.records`, and returns how many keys are left out because they have expired.
Checked<std::size_t> read_restore_body(RestoreBatch& batch) {
  constexpr std::size_t restore_values_max = 100'000;
  std::set<std::string_view> keys;
  std::size_t values = 0;
  RecordIterator each(batch.body.view());
  while (each.next()) {
    BackupRecord record = each.record();
    if (batch.type != cluster::BucketType::value)
      if (auto problem = problem_with_typed_record(batch, record)) return *std::move(problem);
    // The limit of a member key applies before escaping.
    const bool too_long =
        batch.type != cluster::BucketType::set && record.key.size() > kv::key_size_max;
    if (!keys.insert(record.key).second || too_long ||
        !std::ranges::all_of(record.values, is_storable))
      return Problem(400, "bad_body",
                     "a record repeats a key, or exceeds the limits of keys and values");
    values += record.values.size();
    if (keys.size() > restore_records_max || values > restore_values_max)
      return Problem(413, "batch_too_large",
                     "a request has at most " + std::to_string(restore_records_max) +
                         " records and " + std::to_string(restore_values_max) + " values");
    std::erase_if(record.values, [&batch](const RecordValue& value) {
      return !batch.remove && value.expires != 0 && value.expires <= batch.now;
    });
    if (!record.values.empty()) batch.records.push_back(std::move(record));
  }
  if (!each.status())
    return Problem(400, "bad_body", "the body is not a sequence of backup records");
  return keys.size() - batch.records.size();
}

/// A set is audited by its name, once for consecutive members.
void audit_restored_keys(const Call& call, const RestoreBatch& batch) {
  const Verb verb = batch.remove ? Verb::remove : Verb::write;
  if (batch.type != cluster::BucketType::set) {
    for (const BackupRecord& record : batch.records) audit_key(call, verb, record.key);
    return;
  }
  std::string previous;
  for (const BackupRecord& record : batch.records) {
    const std::string set = kv::split_member_key(record.key)->set;
    if (std::exchange(previous, set) != set) audit_key(call, verb, set);
  }
}

// Backups and restores count as load. Their requests take long by design, and would hide the
// latency and the hot keys of applications.
void count_transfer(const Services& with, kv::Operation operation, OperationStatus status,
                    std::size_t operations = 1) {
  for (std::size_t i = 0; i < operations; ++i) with.recorder.count(operation, status);
}

Task<std::uint64_t> strong_bucket_size(const Services& with, std::string bucket, Instant deadline) {
  strong::AdminRequest request{std::move(bucket), "", deadline};
  const auto shards = co_await with.strong_admin.status(std::move(request));
  std::uint64_t bytes = 0;
  if (shards)
    for (const strong::ShardStatus& shard : *shards) bytes += shard.bytes.value_or(0);
  co_return bytes;
}

/// Commits a change of the metadata, and responds with 204 once this node has applied it.
Task<HttpResponse> commit_backup_command(const Call& call, cluster::CommandBody command,
                                         Duration timeout, bool announce = false) {
  const Services& with = call.services;
  const Instant deadline = with.clock.now() + timeout;
  Task<Result<cluster::Applied>> committing =
      with.administration.carry_out(std::move(command), origin_of(call), deadline);
  const Result<cluster::Applied> applied = co_await std::move(committing);
  if (!applied) co_return problem_response(problem_of(applied.error(), true), call.asked);
  call.caller.describe_change(applied->what);
  co_await kv::reach_epoch(with.metadata, with.clock, applied->epoch, deadline);
  if (announce)
    co_await with.administration.announce(applied->epoch,
                                          with.clock.now() + lock_announcement_time);
  co_return new_response(204, call.asked);
}

/// Handlers in tests can be without a store.
}  // namespace

std::optional<Problem> problem_with_transfer(const Services& with, const kv::RangeRead& range) {
  if (std::optional<Problem> problem = problem_with_time(with)) return problem;
  return problem_with_generation(with, range);
}

ReadDemand record_page_demand(const Call& call) {
  return {ReadDemand::Kind::backup, call.name.bucket, 1, kv::value_size_max, kv::value_size_max};
}

HttpResponse record_page_response(const Call& call, std::string page, Reservation& memory) {
  HttpResponse response = new_response(200, call.asked);
  response.set("Content-Type", "application/octet-stream");
  set_body(response, call.asked, SharedBytes(std::move(page)));
  memory.hold(response.body.size());
  call.unsent.count(response, call.asked);
  return response;
}

std::optional<Problem> problem_with_lock(const Services& with, const RestoreBatch& batch,
                                         std::optional<std::string_view> key) {
  if (batch.lock == 0) return std::nullopt;
  return problem_with_restore_lock(*with.administration.state(), batch.lock, batch.bucket, key);
}

std::optional<Problem> problem_with_locks(const Services& with, const RestoreBatch& batch) {
  if (batch.records.empty()) return problem_with_lock(with, batch, std::nullopt);
  if (batch.lock == 0) return std::nullopt;
  const auto state = with.administration.state();
  for (const BackupRecord& record : batch.records)
    if (auto problem = problem_with_restore_lock(*state, batch.lock, batch.bucket, record.key))
      return problem;
  return std::nullopt;
}

HttpResponse get_backup_info(const Call& call) {
  const Services& with = call.services;
  const auto state = with.administration.state();
  const auto reachable = [&with](NodeId node) { return with.reachable(node); };
  return json_response(call.asked,
                       backup_info_json(*state, *with.metadata.view(), with.clock.wall(),
                                        with.time_state(), reachable));
}

Task<HttpResponse> get_backup_buckets(Call call) {
  const Checked<BackupQuery> query = read_backup_query(call);
  if (!query) co_return problem_response(query.error(), call.asked);
  kv::Outcome<kv::BucketNames> page = co_await call.services.backup.buckets(
      query->range.cursor, query->range.scope, query->range.deadline);
  if (!page) co_return problem_response(problem_of(page.error()), call.asked);
  const auto state = call.services.administration.state();
  if (page->cursor.empty())
    for (const auto& [name, bucket] : state->buckets)
      if (!bucket.dropped) page->names.push_back(name);
  co_return json_response(call.asked, bucket_names_json(*page));
}

Task<HttpResponse> get_backup_bucket(Call call) {
  const Services& with = call.services;
  const Checked<BackupQuery> query = read_backup_query(call);
  if (!query) co_return problem_response(query.error(), call.asked);
  const kv::RangeRead& range = query->range;
  const bool is_strong = is_strong_bucket(with, range.bucket);
  BucketContents contents;
  if (query->empty) {
    const auto is_empty = is_strong ? is_strong_empty : is_ordinary_empty;
    const Checked<bool> empty = co_await is_empty(with, range.bucket, range.deadline);
    if (!empty) co_return problem_response(empty.error(), call.asked);
    contents.empty = *empty;
  }
  if (is_strong) contents.bytes = co_await strong_bucket_size(with, range.bucket, range.deadline);
  // Without a leader of the metadata, a backup takes the tables as this node knows them.
  if (is_table_bucket(with, range.bucket))
    static_cast<void>(co_await with.administration.catch_up(with.clock.now() + backup_record_time));
  const auto state = with.administration.state();
  if (cluster::bucket(*state, range.bucket).generation != range.generation) {
    const kv::Failure changed{kv::FailureCode::stale_epoch,
                              "the bucket changed during the request; try again", true};
    co_return problem_response(problem_of(changed), call.asked);
  }
  contents.absent_writers = absent_writers(*state, *with.metadata.view(), range.bucket,
                                           [&with](NodeId node) { return with.reachable(node); });
  co_return json_response(call.asked,
                          backup_bucket_json(*state, range.bucket, range.generation, contents));
}

Task<HttpResponse> get_backup_records(Call call) {
  const Services& with = call.services;
  const Checked<BackupQuery> query = read_backup_query(call);
  if (!query) co_return problem_response(query.error(), call.asked);
  std::optional<Problem> outdated = problem_with_transfer(with, query->range);
  if (!outdated) outdated = problem_with_format(with, *query);
  if (outdated) co_return problem_response(*outdated, call.asked);
  if (query->range.pending && is_strong_bucket(with, call.name.bucket))
    co_return problem_response(bad_parameter("a strong bucket has no pending writes"), call.asked);
  Reservation memory(with.read_budget, record_page_demand(call));
  if (!memory.granted()) co_await memory.wait(with.clock.now() + backup_record_time);
  if (!memory.granted()) co_return problem_response(problem_of(too_much_unsent()), call.asked);
  const Checked<RecordPage> page = co_await read_bucket_page(with, *query);
  count_transfer(with, kv::Operation::scan, operation_status(page));
  outdated = problem_with_restores(with, *query);
  if (!outdated) outdated = problem_with_transfer(with, query->range);
  if (outdated) co_return problem_response(*outdated, call.asked);
  if (!page) co_return problem_response(page.error(), call.asked);
  co_return record_page_response(call, encode_record_page(*page), memory);
}

Task<HttpResponse> post_backup_scan(Call call) {
  const Services& with = call.services;
  Checked<BackupQuery> query = read_backup_query(call);
  if (!query) co_return problem_response(query.error(), call.asked);
  Checked<std::vector<BucketGeneration>> buckets = read_scan_body(call);
  if (!buckets) co_return problem_response(buckets.error(), call.asked);
  call.caller.describe_change("buckets " + buckets->front().name.substr(0, kv::bucket_size_max) +
                              " to " + buckets->back().name.substr(0, kv::bucket_size_max) + ", " +
                              std::to_string(buckets->size()) + " in all");
  query->range.buckets = *std::move(buckets);
  if (const auto problem = problem_with_time(with))
    co_return problem_response(*problem, call.asked);
  Reservation memory(with.read_budget, record_page_demand(call));
  if (!memory.granted()) co_await memory.wait(with.clock.now() + backup_record_time);
  if (!memory.granted()) co_return problem_response(problem_of(too_much_unsent()), call.asked);
  const Checked<RecordPage> page = co_await read_ordinary(with, std::move(query->range));
  count_transfer(with, kv::Operation::scan, operation_status(page));
  if (const auto problem = problem_with_restores(with, *query))
    co_return problem_response(*problem, call.asked);
  if (const auto problem = problem_with_time(with))
    co_return problem_response(*problem, call.asked);
  if (!page) co_return problem_response(page.error(), call.asked);
  co_return record_page_response(call, encode_record_page(*page), memory);
}

Task<HttpResponse> post_backup_records(Call call) {
  const Services& with = call.services;
  const Checked<BackupQuery> query = read_backup_query(call);
  if (!query) co_return problem_response(query.error(), call.asked);
  if (query->remove && query->append)
    co_return problem_response(bad_parameter("remove cannot be combined with append"), call.asked);
  if (query->missing && (query->remove || query->append))
    co_return problem_response(bad_parameter("missing excludes remove and append"), call.asked);
  RestoreBatch batch{
      call.name.bucket,  std::move(call.request.body), {},           query->repeated, query->append,
      with.clock.wall(), query->range.deadline,        query->remove};
  // The body is judged by the bucket's type, which a node that is behind does not know yet.
  std::optional<Problem> problem = problem_with_transfer(with, query->range);
  if (problem) co_return problem_response(*problem, call.asked);
  batch.type = bucket_kind(with, batch.bucket).type;
  batch.restore_id = query->restore_id;
  batch.lock = query->lock;
  batch.strict = cluster::converted_through(*with.administration.state(), batch.bucket) != nullptr;
  if (with.metadata.view()->has_regions()) batch.scope = cluster::Scope::each;
  const Checked<std::size_t> expired = read_restore_body(batch);
  if (!expired) co_return problem_response(expired.error(), call.asked);
  UnwrittenKeys unwritten{*expired};
  if (query->missing) batch.only_missing = &unwritten;
  problem = problem_with_locks(with, batch);
  if (!problem) problem = problem_with_format(with, *query);
  if (problem) co_return problem_response(*problem, call.asked);
  audit_restored_keys(call, batch);
  auto restore = is_strong_bucket(with, batch.bucket) ? restore_strong : restore_ordinary;
  if (batch.type != cluster::BucketType::value) restore = restore_typed;
  problem = co_await restore(call, batch);
  count_transfer(with, batch.remove ? kv::Operation::remove : kv::Operation::put,
                 problem ? operation_status(*problem) : OperationStatus(), batch.records.size());
  if (auto lost = problem_with_locks(with, batch)) problem = std::move(lost);
  if (auto changed = problem_with_transfer(with, query->range)) problem = std::move(changed);
  if (!problem)
    co_return json_response(call.asked,
                            restored_json(batch.records.size(), unwritten, query->missing));
  // Other keys may be written. This also keeps a client from resending it without `repeated`.
  problem->indeterminate = problem->indeterminate || problem->retryable;
  co_return problem_response(*problem, call.asked);
}

Task<HttpResponse> post_backup_era(Call call) {
  const Checked<std::uint64_t> above = parse_era_request(call.request.body.view());
  if (!above) co_return problem_response(above.error(), call.asked);
  // Saturates, so that the metadata rejects a number that is too large.
  cluster::CommandBody command = cluster::RaiseEra{static_cast<cluster::Era>(
      std::min<std::uint64_t>(*above, std::numeric_limits<cluster::Era>::max()))};
  co_return co_await commit_backup_command(call, std::move(command), backup_request_time);
}

Task<HttpResponse> put_restore(Call call) {
  Checked<cluster::BeginRestore> restore = parse_restore_locks(call.request.body.view());
  if (!restore) co_return problem_response(restore.error(), call.asked);
  const Checked<std::uint64_t> id = read_restore_id(call.name.key);
  if (!id) co_return problem_response(id.error(), call.asked);
  restore->restore = *id;
  cluster::CommandBody command = *restore;
  HttpResponse response =
      co_await commit_backup_command(call, std::move(command), backup_request_time, true);
  const Services& with = call.services;
  const auto state = with.administration.state();
  if (response.status != 204) co_return response;
  // The restore then finds the writes that were in flight. It must work while nodes are down.
  const std::set<NodeId> drained = co_await with.strong_admin.drain(
      with.metadata.view()->epoch(), with.clock.now() + lock_drain_time);
  const auto settled = [&](NodeId node) {
    return drained.contains(node) || !with.reachable(node) || state->members.at(node).lost;
  };
  for (const std::string& bucket : restore->buckets)
    if (const auto problem = problem_with_drain(*state, bucket, settled))
      co_return problem_response(*problem, call.asked);
  co_return response;
}

Task<HttpResponse> delete_restore(Call call) {
  const Checked<std::uint64_t> id = read_restore_id(call.name.key);
  if (!id) co_return problem_response(id.error(), call.asked);
  cluster::CommandBody command = cluster::EndRestore{*id};
  co_return co_await commit_backup_command(call, std::move(command), backup_record_time, true);
}

Task<HttpResponse> put_last_backup(Call call) {
  Checked<cluster::BackupRecord> backup =
      parse_last_backup(call.request.body.view(), call.services.clock.wall());
  if (!backup) co_return problem_response(backup.error(), call.asked);
  cluster::CommandBody command = cluster::RecordBackup{*std::move(backup)};
  co_return co_await commit_backup_command(call, std::move(command), backup_record_time);
}

Task<HttpResponse> delete_last_backup(Call call) {
  cluster::CommandBody command = cluster::RecordBackup();
  co_return co_await commit_backup_command(call, std::move(command), backup_record_time);
}

}  // namespace ouro::api
