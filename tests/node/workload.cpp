#include "tests/node/workload.hpp"

#include "base/check.hpp"
#include "kv/model/object.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/storage/tables.hpp"
#include "runtime/coroutine.hpp"
#include "tests/node/timed_operations.hpp"

#include <algorithm>
#include <sstream>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

constexpr Duration patience = 2s;

constexpr const char* bucket = "test";

kv::KeyName named(const std::string& key) { return {bucket, key}; }

/// The values of a record with all that describes them.
std::string live_of(std::string_view record) {
  Result<kv::Object> object = kv::decode_record(SharedBytes(std::string(record)));
  check(object.has_value());
  object->rest = {};
  std::string bytes;
  for (const SharedBytes& part : kv::encode_record(*object)) bytes += part.view();
  return bytes;
}

// The ids in "a b c".
std::set<std::string> words(std::string_view text) {
  std::istringstream stream{std::string(text)};
  std::set<std::string> result;
  for (std::string word; stream >> word;) result.insert(word);
  return result;
}

std::string joined(const std::set<std::string>& ids) {
  std::string text;
  for (const std::string& id : ids) text += id + " ";
  return text;
}

}  // namespace

Workload::Workload(SimCluster& cluster, std::uint64_t seed) : cluster_(cluster), random_(seed) {}

Workload::~Workload() = default;

TimedOperations& Workload::add_timed_operations() {
  timed_ = std::make_unique<TimedOperations>(cluster_, random_.next());
  return *timed_;
}

void Workload::run(unsigned clients, Duration time) {
  clients_ = clients;
  const Instant end = cluster_.clock().now() + time;
  for (unsigned id = 0; id < clients; ++id)
    asio::co_spawn(cluster_.scheduler().get_executor(), client(id, end),
                   [this](std::exception_ptr escaped) {
                     check(escaped == nullptr);
                     --clients_;
                   });
  const auto done = [this] { return clients_ == 0; };
  check(cluster_.scheduler().run_until(done, time + 1min));
}

Task<void> Workload::client(unsigned id, Instant end) {
  Clock& clock = cluster_.clock();
  while (clock.now() < end) {
    const std::string name = std::to_string(id) + "-" + std::to_string(operations_++);
    switch (random_.below(timed_ ? 8 : 4)) {
      case 0:
        co_await write_once(name);
        break;
      case 1:
        co_await write_and_remove(name);
        break;
      case 2:
        co_await add_to_set(name);
        break;
      case 3:
        co_await overwrite(name);
        break;
      default:
        if (co_await timed_->step(name)) ++acknowledged_;
        break;
    }
    co_await sleep_until(clock, clock.now() + Duration(random_.below(400'000'000)));
  }
}

Task<std::optional<Workload::Accepted>> Workload::write(std::string key, std::string value,
                                                        std::optional<std::string> context) {
  const NodeId at = some_node();
  if (!cluster_.running(at)) co_return std::nullopt;
  written_[key].insert(value);
  const RequestScope scope = draw_scope(cluster_, at, random_);
  kv::Put request{named(key), SharedBytes(std::string(value)), "text/plain", std::move(context), {},
                  {}};
  request.terms.scope = scope.scope;
  const auto put = co_await cluster_.put(at, std::move(request), patience);
  if (!put) co_return std::nullopt;
  if (!*put && !put->error().indeterminate) written_[key].erase(value);
  if (!*put) co_return std::nullopt;
  note_name(key, (*put)->etag, value);
  co_return Accepted{**put, at, scope};
}

Task<std::optional<kv::Outcome<kv::Found>>> Workload::get(NodeId at, const std::string& key,
                                                          const RequestScope& scope) {
  return cluster_.get(at, kv::Get{named(key), {}, {}, {}, scope.scope}, patience);
}

void Workload::note_name(const std::string& key, const std::string& etag,
                         const std::string& value) {
  if (named_.emplace(key + " " + etag, value).first->second != value)
    wrong_.push_back(key + " has two values that are called " + etag);
}

Task<void> Workload::write_once(std::string id) {
  const std::string key = "once/" + id;
  const std::string value = padded(id);
  const auto put = co_await write(key, value, std::nullopt);
  if (!put) co_return;
  ++acknowledged_;
  once_[key] = {value, terms_of(*put)};
}

Task<void> Workload::write_and_remove(std::string id) {
  const std::string key = "gone/" + id;
  const std::string value = padded(id);
  const auto put = co_await write(key, value, std::nullopt);
  if (!put) co_return;
  NodeId at = some_node();
  if (!cluster_.running(at)) co_return;
  const RequestScope scope = draw_scope(cluster_, at, random_);
  const auto read = co_await get(at, key, scope);
  if (!read || !*read) co_return;
  // Where others stood in for a replica a reader may miss what they have, and is told so.
  if ((*read)->values.empty() && put->scope.had_majority(put->written) &&
      scope.had_majority(**read) && scope.intersects(put->scope))
    wrong_.push_back(key + " was acknowledged " + terms_of(*put) +
                     ", and then not found through machine " + std::to_string(to_integer(at)) +
                     scope.text() + " in epoch " + std::to_string((*read)->epoch));
  if ((*read)->values.empty()) co_return;
  at = some_node();
  if (!cluster_.running(at)) co_return;
  const auto removed = co_await cluster_.remove(at, named(key), (*read)->context, patience);
  if (!removed || !*removed) co_return;
  ++acknowledged_;
  gone_[key] = value;
  if (random_.one_in(2)) co_return;

  // By somebody who heard of the delete or not: it takes away nothing that came after it (I-7).
  std::optional<std::string> context;
  if (random_.one_in(2)) context = (*removed)->context;
  const std::string again = padded(id + "-again");
  const auto rewritten = co_await write(key, again, context);
  if (rewritten) once_[key] = {again, terms_of(*rewritten)};
}

Task<void> Workload::add_to_set(std::string id) {
  const std::string key = "set/" + std::to_string(random_.below(3));
  const NodeId at = some_node();
  if (!cluster_.running(at)) co_return;
  const RequestScope scope = draw_scope(cluster_, at, random_);
  const auto read = co_await get(at, key, scope);
  if (!read || !*read) co_return;
  std::set<std::string> ids;
  for (const kv::FoundValue& value : (*read)->values) ids.merge(words(value.value.view()));
  ids.insert(id);
  const std::string value = joined(ids);
  const auto put = co_await write(key, value, (*read)->context);
  if (!put) co_return;
  ++acknowledged_;
  sets_[key].insert(id);
}

Task<void> Workload::overwrite(std::string id) {
  const std::string key = "shared/" + std::to_string(random_.below(3));
  const std::string value = padded(id);
  const auto put = co_await write(key, value, std::nullopt);
  if (put) ++acknowledged_;
}

NodeId Workload::some_node() { return cluster_.nodes()[random_.below(cluster_.nodes().size())]; }

std::string Workload::terms_of(const Accepted& accepted) {
  const auto& [written, at, scope] = accepted;
  std::ostringstream text;
  text << "at " << cluster_.clock().wall() / 1000 << " in epoch " << written.epoch
       << " through machine " << to_integer(at) << scope.text() << ", by " << written.acknowledged
       << " of " << written.replicas << " replicas, " << written.primaries << " of them primaries";
  return std::move(text).str();
}

std::string Workload::padded(const std::string& id) {
  return id + std::string(random_.below(300), '.');
}

// A node's status shows a write only after its next comparison of clocks. So a hint that has just
// been delivered is in no status, and a second look must confirm the first.
bool Workload::settle() {
  bool settled_before = cluster_.whole();
  for (int look = 0; look < 60; ++look) {
    cluster_.scheduler().run_for(3s);
    const bool settled = cluster_.whole();
    if (settled && settled_before) return true;
    settled_before = settled;
  }
  return false;
}

std::vector<std::string> Workload::verify() {
  if (!settle()) wrong_.push_back("not settled long after healing: " + cluster_.unsettled());
  verify_reads();
  for (std::string& failing : cluster_.failing_workers()) wrong_.push_back(std::move(failing));
  return wrong_;
}

std::vector<std::string> Workload::verify_reads() {
  const auto ended = std::make_shared<bool>(false);
  asio::co_spawn(cluster_.scheduler().get_executor(), verify_all(),
                 [ended](std::exception_ptr escaped) {
                   check(escaped == nullptr);
                   *ended = true;
                 });
  if (!cluster_.scheduler().run_until([&] { return *ended; }, 10min))
    wrong_.push_back("the cluster did not answer for ten minutes after it was healed");
  if (timed_) wrong_.insert(wrong_.end(), timed_->wrong().begin(), timed_->wrong().end());
  return wrong_;
}

std::vector<std::string> Workload::verify_disks() {
  const std::vector<NodeId> nodes = cluster_.serving();
  const unsigned n = cluster::bucket(*cluster_.state(nodes.front()), bucket).n;
  const std::size_t copies = std::min<std::size_t>(n, nodes.size());
  std::map<std::string, std::map<std::string, std::size_t>> kept;  // key -> values -> how often
  for (const NodeId node : nodes) {
    cluster_.kill(node);
    cluster_.offline_data(node, [&kept](engine::Db& data, const std::string&) {
      const auto row = data.scan(kv::data_table, {});
      for (row->seek_to_first(); row->valid(); row->next()) {
        const Result<kv::DataKey> key = kv::parse_data_key(row->key());
        check(key.has_value());
        if (key->bucket == bucket) ++kept[std::string(key->key)][live_of(row->value())];
      }
      check(row->status().has_value());
    });
  }
  std::vector<std::string> wrong;
  for (const auto& [key, copied] : kept) {
    const std::size_t same = copied.begin()->second;
    if (copied.size() > 1) wrong.push_back(key + " is not the same on all disks");
    if (copied.size() == 1 && same != copies)
      wrong.push_back(key + " is on " + std::to_string(same) + " disks");
  }
  return wrong;
}

Task<void> Workload::verify_all() {
  for (const auto& [key, values] : written_) co_await verify_key(key);
  if (timed_) co_await timed_->verify();
}

Task<void> Workload::verify_key(std::string key) {
  Values values;
  const bool agreed = co_await agree(key, &values);
  if (!agreed) {
    wrong_.push_back(key + " is not the same on all nodes, although their clocks agree");
    co_return;
  }
  verify_values(key, values);
}

Task<bool> Workload::agree(std::string key, Values* values) {
  std::set<Values> answers;
  for (const NodeId node : cluster_.serving()) {
    Values found;
    const auto read = co_await cluster_.get(node, named(key), 1, patience);
    if (!read || !*read) found.insert("no answer from node " + std::to_string(to_integer(node)));
    if (read && *read)
      for (const kv::FoundValue& value : (*read)->values) {
        found.emplace(value.value.view());
        note_name(key, value.etag, std::string(value.value.view()));
      }
    answers.insert(std::move(found));
  }
  *values = *answers.begin();
  co_return answers.size() == 1;
}

void Workload::verify_values(const std::string& key, const Values& values) {
  for (const std::string& value : values)
    if (!written_[key].contains(value)) wrong_.push_back(key + " has a value that nobody wrote");
  if (const auto at = once_.find(key); at != once_.end() && values != Values{at->second.value})
    wrong_.push_back(key + " was acknowledged and is lost: " + at->second.terms);
  if (const auto at = gone_.find(key); at != gone_.end() && values.contains(at->second))
    wrong_.push_back(key + " was deleted and is back");
  if (const auto at = sets_.find(key); at != sets_.end()) {
    std::set<std::string> present;
    for (const std::string& value : values) present.merge(words(value));
    for (const std::string& id : at->second)
      if (!present.contains(id)) wrong_.push_back(key + " has lost what was added as " + id);
  }
}

}  // namespace ouro::node
