#include "api/backup/fenced_requests.hpp"

#include "api/backup/record_transfer.hpp"
#include "api/data/retry_check.hpp"
#include "api/strong/failure_problem.hpp"
#include "base/coding.hpp"
#include "cluster/planning/unseen_keys.hpp"
#include "kv/model/fenced_retries.hpp"
#include "runtime/coroutine.hpp"
#include "strong/service.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>
#include <vector>

namespace ouro::api {
namespace {

constexpr unsigned request_ranges = 4;
constexpr std::size_t requests_per_page = 4000;
constexpr Duration request_listing_time = std::chrono::seconds(20);

struct RequestPage {
  std::vector<std::string> names{};
  std::string cursor{};
};

Problem holder_missed(const std::string& node, const std::string& why) {
  Problem problem(503, "members_unreachable", "cannot read node " + node + ": " + why);
  problem.retryable = true;
  return problem;
}

Task<Checked<RequestPage>> requests_of_shard(const Services& with, unsigned shard,
                                             kv::RangeRead read) {
  strong::Target target{read.bucket, read.deadline};
  strong::InventoryCall wanted{read.fence_birth, read.cursor};
  auto page = co_await with.strong.inventory(std::move(target), shard, std::move(wanted));
  if (!page) co_return problem_of(page.error());
  co_return RequestPage{std::move(page->requests), std::move(page->next)};
}

Task<Checked<RequestPage>> requests_of_range(const Services& with, unsigned range,
                                             kv::RangeRead read) {
  const ring::Token width = read.last / request_ranges + 1;
  read.first = range * width;
  read.last = read.first + (width - 1);
  const Checked<RecordPage> page = co_await read_ordinary(with, std::move(read));
  if (!page) co_return page.error();
  if (!page->missed.empty()) co_return holder_missed(page->missed.front(), "it does not respond");
  RequestPage found{{}, page->cursor};
  for (RecordIterator each(page->records); each.next();)
    found.names.emplace_back(each.record().key);
  co_return found;
}

/// The cursor is the id of the first holder that is not finished, and the position in its archive.
Task<Checked<RequestPage>> requests_of_archives(const Services& with, kv::RangeRead read) {
  Reader cursor(read.cursor);
  const std::uint64_t first = read.cursor.empty() ? 0 : cursor.varint();
  const auto state = with.administration.state();
  const auto is_finished = [first](NodeId node) { return to_integer(node) < first; };
  const std::vector<std::string> rest =
      cluster::unreachable_holders(*state, read.bucket, is_finished);
  if (rest.empty()) co_return RequestPage();
  const NodeId holder = *cluster::member_named(*state, rest.front());
  std::string position(to_integer(holder) == first ? cursor.rest() : std::string_view());
  auto page = co_await with.backup.archived_requests(holder, read.bucket, std::move(position),
                                                     read.deadline);
  if (!page) co_return holder_missed(rest.front(), page.error().message);
  RequestPage found{std::move(page->names)};
  put_varint(found.cursor, std::uint64_t{to_integer(holder)} + (page->cursor.empty() ? 1U : 0U));
  found.cursor += page->cursor;
  co_return found;
}

Task<Checked<RequestPage>> requests_of_part(const Services& with, unsigned part,
                                            kv::RangeRead read) {
  if (with.metadata.view()->strong(read.bucket) != nullptr)
    return requests_of_shard(with, part, std::move(read));
  if (part < request_ranges) return requests_of_range(with, part, std::move(read));
  return requests_of_archives(with, std::move(read));
}

Task<std::optional<Problem>> store_requests(const Call& call, std::set<std::string> keys,
                                            WallTime expires) {
  const Services& with = call.services;
  RestoreBatch batch{.bucket = std::string(kv::fenced_requests_bucket),
                     .body = SharedBytes(std::string("1")),
                     .now = with.clock.wall(),
                     .deadline = with.clock.now() + request_listing_time,
                     .strict = true};
  if (with.metadata.view()->has_regions()) batch.scope = cluster::Scope::each;
  const RecordValue value{"text/plain", {}, expires, batch.body.view()};
  std::optional<Problem> problem;
  for (auto key = keys.begin(); key != keys.end() && !problem && batch.now < expires;) {
    batch.records.clear();
    for (; key != keys.end() && batch.records.size() < restore_records_max; ++key)
      batch.records.push_back({*key, std::vector<RecordValue>(1, value)});
    problem = co_await restore_ordinary(call, batch);
  }
  co_return problem;
}

}  // namespace

unsigned request_parts(const cluster::State& state, const std::string& bucket) {
  return state.strong.contains(bucket) ? state.strong.at(bucket).count() : request_ranges + 1;
}

Task<Checked<std::string>> fence_requests(const Call& call, unsigned part, std::string cursor,
                                          cluster::RetryFence& fence) {
  const Services& with = call.services;
  const std::string& bucket = call.name.bucket;
  kv::RangeRead read{.bucket = bucket,
                     .generation = with.metadata.view()->bucket(bucket).generation,
                     .limit = requests_per_page,
                     .cursor = std::move(cursor),
                     .deadline = with.clock.now() + request_listing_time,
                     .fence_birth = fence.birth};
  const Checked<RequestPage> page = co_await requests_of_part(with, part, std::move(read));
  if (!page) co_return page.error();
  std::set<std::string> keys;
  for (const std::string& name : page->names) {
    (kv::names_opaque_request(name) ? fence.lists_opaque : fence.lists_sessions) = true;
    keys.insert(fenced_request_key(bucket, name));
  }
  const std::optional<Problem> problem =
      co_await store_requests(call, std::move(keys), fence.listed_until());
  if (problem) co_return *problem;
  co_return page->cursor;
}

}  // namespace ouro::api
