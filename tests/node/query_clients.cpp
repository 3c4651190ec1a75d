#include "tests/node/query_clients.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/when_all.hpp"
#include "sim/run.hpp"
#include "tests/node/index_audit.hpp"
#include "tests/node/query_oracle.hpp"
#include "tests/node/request_scope.hpp"
#include "tests/node/sim_transport.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;

constexpr const char* lists_settled = "a query lists a settled key that matches, once";
constexpr const char* lists_merged = "a query lists a document that concurrent patches made match";
constexpr const char* omits_settled = "a query omits a settled key that does not match";
constexpr const char* lists_matches = "a query lists only matches, in order";
constexpr const char* equals_scan = "after the faults, a query equals a full scan";
constexpr const char* counts_settled = "an aggregation counts a settled key once if it matches";
constexpr const char* totals_equal_scan = "after the faults, totals equal those of a full scan";
constexpr const char* rows_are_exact = "the rows on a disk are those of its records";

constexpr Duration query_patience = 2s;
/// The short TTL ends within a run; the long one is far beyond any wrong clock.
constexpr std::uint64_t short_ttl = 3, long_ttl = 3000ULL * 24 * 3600;

const TestIndex no_index{"", {}};

struct KeyState {
  json value{};  ///< Null: absent.
  RequestScope scope{};
  unsigned changes = 0;  ///< Grows before and after each write.
  bool settled = false;
  bool merged = false;  ///< Its last writes were concurrent patches.
};
using KeyStates = std::map<std::string, KeyState>;

struct RunningQuery {
  std::size_t bucket = 0;
  const TestIndex* index = nullptr;
  json body{};
  RequestScope scope{};

  std::string path() const {
    return std::string("/v1/query/") + QueryClients::buckets.at(bucket) +
           (index->name.empty() ? "" : "/") + index->name;
  }
  std::string text() const { return path() + " " + body.dump() + scope.text(); }
};

}  // namespace

class QueryClients::Impl {
 public:
  Impl(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
      : cluster_(cluster), random_(seed), log_(log), transport_(cluster) {}

  void fill(unsigned keys) { transport_.complete(write_keys(keys)); }

  void start(Duration time) {
    end_ = cluster_.clock().now() + time;
    for (const auto step : {&Impl::write_step, &Impl::write_step, &Impl::query_step,
                            &Impl::count_step, &Impl::change_index}) {
      ++clients_;
      sim::spawn(cluster_.scheduler(), sim::outside, repeat(step));
    }
  }

  void finish() {
    check(cluster_.scheduler().run_until([this] { return clients_ == 0; }, 10min));
  }

  void verify() {
    transport_.complete(verify_queries());
    // Nodes that are no replicas build too, and no status shows that.
    cluster_.scheduler().run_for(2s);
    machines_ = cluster_.serving();
  }

  void verify_disks(bool after_corruption) {
    const WallTime horizon = cluster_.clock().wall() + long_ttl / 2 * 1'000'000;
    for (const NodeId machine : machines_)
      if (cluster_.running(machine)) cluster_.kill(machine);
    for (const NodeId machine : machines_) {
      IndexAudit audit;
      cluster_.offline_data(machine, [&](engine::Db& data, const std::string&) {
        audit = audit_indexes(data, horizon);
      });
      if (audit.rows > 0) log_.count(rows_are_exact);
      const std::string name = "machine " + std::to_string(to_integer(machine));
      if (!audit.unbuilt.empty())
        log_.report(rows_are_exact, name + " has not built " + audit.unbuilt.front());
      if (!audit.missing.empty())
        log_.report(rows_are_exact, name + " lacks a row in " + audit.missing.front());
      if (!audit.left_over.empty() && !after_corruption)
        log_.report(rows_are_exact, name + " has the extra row " + audit.left_over.front());
    }
  }

 private:
  Task<void> repeat(Task<void> (Impl::*step)()) {
    while (cluster_.clock().now() < end_) {
      Task<void> stepping = (this->*step)();
      co_await std::move(stepping);
      const Duration most = step == &Impl::change_index ? 4s : 600ms;
      const Duration pause(1 + random_.below(static_cast<std::uint64_t>(most.count())));
      co_await transport_.delay(std::min<Duration>(pause, end_ - cluster_.clock().now()));
    }
    --clients_;
  }

  /// One that serves, in `region` if that is not empty.
  std::optional<NodeId> some_node(const std::string& region = "") {
    std::vector<NodeId> nodes = cluster_.serving();
    if (!region.empty())
      std::erase_if(nodes, [&](NodeId node) { return cluster_.region_of(node) != region; });
    if (nodes.empty()) return std::nullopt;
    return nodes[random_.below(nodes.size())];
  }

  Task<consistency::RestResponse> send(NodeId at, const char* method, std::string target,
                                       std::string body) {
    const auto number = std::ranges::find(cluster_.nodes(), at) - cluster_.nodes().begin();
    return transport_.send(static_cast<std::uint64_t>(number),
                           {method, std::move(target), std::move(body)});
  }

  Task<void> declare(NodeId at, std::size_t bucket, const TestIndex& index) {
    if (index.ignore_case.empty() &&
        random_.one_in(4)) {  // version 1, as release 0.4.0 declared it
      cluster::CreateIndex create;
      create.bucket = buckets.at(bucket);
      create.index = {index.name, index.fields, index.delimiter, random_.next() | 1};
      cluster::CommandBody body = std::move(create);
      static_cast<void>(co_await cluster_.ask_to_carry_out(at, std::move(body), query_patience));
      co_return;
    }
    json definition{{"fields", index.fields}};
    if (!index.delimiter.empty()) definition["delimiter"] = index.delimiter;
    if (!index.ignore_case.empty()) definition["ignore_case"].push_back(index.ignore_case);
    co_await send(at, "PUT", index_path(bucket, index), definition.dump());
  }

  static std::string index_path(std::size_t bucket, const TestIndex& index) {
    return std::string("/v1/indexes/") + buckets.at(bucket) + "/" + index.name;
  }

  bool has_index(NodeId at, std::size_t bucket) {
    return !cluster_.node(at).metadata().view()->indexes(buckets.at(bucket)).empty();
  }

  /// Whether the bucket has its first index, which is never dropped. Otherwise takes the next step.
  Task<bool> prepare(NodeId at, std::size_t bucket) {
    if (has_index(at, bucket)) co_return true;
    const auto state = cluster_.state(at);
    if (state->buckets.contains(buckets.at(bucket))) {
      co_await declare(at, bucket, test_indexes().front());
      co_return false;
    }
    // Equal each time, because an earlier command may still arrive.
    cluster::SetBucket set{buckets.at(bucket), state->defaults, cluster::BucketContent::nothing};
    if (bucket == 1) set.properties.type = cluster::BucketType::document;
    if (bucket == 0 && lww_) set.properties.conflicts = cluster::Conflicts::lww;
    if (placed_) set.properties.placement = "/";
    cluster::CommandBody body = std::move(set);
    static_cast<void>(co_await cluster_.ask_to_carry_out(at, std::move(body), query_patience));
    co_return false;
  }

  Task<void> change_index() {
    const std::size_t bucket = random_.below(buckets.size());
    const std::optional<NodeId> at = some_node();
    if (!at || !has_index(*at, bucket)) co_return;
    const TestIndex& index = test_indexes().at(1 + random_.below(test_indexes().size() - 1));
    if (random_.one_in(3))
      co_await send(*at, "DELETE", index_path(bucket, index), "");
    else
      co_await declare(*at, bucket, index);
  }

  // Writes.

  Task<void> write_keys(unsigned keys) {
    for (unsigned i = 0; i < keys; ++i) co_await write_step();
  }

  /// `body` null deletes the key. Clears `known` unless the write had a majority.
  Task<void> write(kv::KeyName name, json body, kv::Update update, RequestScope scope,
                   std::uint64_t ttl, bool& known) {
    const std::optional<NodeId> at = some_node(scope.origin);
    std::optional<kv::Outcome<kv::Written>> written;
    if (at) {
      kv::Put put{name, SharedBytes(body.dump()), "application/json", {}, {}, {}};
      const RequestQuorums quorums =
          parse_quorums(cluster_, *at, name.bucket, random_.one_in(2), scope);
      put.w = quorums.w;
      put.terms.pw = quorums.pw;
      put.terms.scope = scope.scope;
      put.update = update;
      if (update == kv::Update::replace) put.ttl_seconds = ttl;
      kv::Remove remove{name, {}, put.w, {}, put.terms};
      if (body.is_null())
        written = co_await cluster_.remove(*at, std::move(remove), query_patience);
      else
        written = co_await cluster_.put(*at, std::move(put), query_patience);
    }
    known = known && written && *written && scope.had_majority(**written);
  }

  /// Changes one key, which no other client changes meanwhile.
  Task<void> write_step() {
    const std::size_t bucket = random_.below(buckets.size());
    const std::optional<NodeId> at = some_node();
    if (!at) co_return;
    const RequestScope scope = draw_scope(cluster_, *at, random_);
    const bool prepared = co_await prepare(*at, bucket);
    if (!prepared) co_return;
    KeyStates& keys = keys_.at(bucket);
    const std::uint64_t number =
        keys.empty() || random_.one_in(2) ? keys.size() : random_.below(keys.size());
    const kv::KeyName name{buckets.at(bucket),
                           "t" + std::to_string(number % 2) + "/" + std::to_string(number)};
    const auto [entry, is_new] = keys.try_emplace(name.key, KeyState{{}, scope, 0, true});
    KeyState& key = entry->second;
    if (key.changes % 2 == 1) co_return;
    ++key.changes;
    bool known = std::exchange(key.settled, false);
    key.merged = false;

    std::vector<Task<void>> writes;
    if (bucket == 1 && key.value.is_object() && !random_.one_in(4)) {
      key.merged = true;
      for (const char* const field : {"a", "b", "tags", "items"}) {
        const json patch{{field, random_field(field, random_)}};
        key.value.merge_patch(patch);
        writes.push_back(write(name, patch, kv::Update::patch, key.scope, 0, known));
      }
    } else {
      // Two values at once may become siblings.
      for (int copies = random_.one_in(10) ? 2 : 1; copies > 0; --copies) {
        key.value = !is_new && random_.one_in(4) ? json() : random_document(random_);
        if (key.value.is_object()) key.value["id"] = name.key;
        const std::uint64_t ttl =
            random_.one_in(12) ? short_ttl : (random_.one_in(4) ? long_ttl : 0);
        known = known && copies == 1 && ttl != short_ttl;
        writes.push_back(write(name, key.value, kv::Update::replace, key.scope, ttl, known));
      }
    }
    co_await when_all(cluster_.clock(), std::move(writes));
    key.settled = known;
    ++key.changes;
  }

  // Queries.

  /// The items of all pages, each through any node of the scope's region; nothing if one fails.
  /// Of an aggregation, the pages themselves.
  Task<std::optional<std::vector<json>>> run_query(RunningQuery query) {
    std::string target = query.path() + "?timeout=2000";
    if (query.scope.scope) target.append("&scope=").append(name(*query.scope.scope));
    json body = query.body;
    if (!body.contains("count")) body["limit"] = random_.one_in(2) ? 100 : 2 + random_.below(12);
    std::vector<json> items;
    while (true) {
      const std::optional<NodeId> at = some_node(query.scope.origin);
      if (!at) co_return std::nullopt;
      const auto response = co_await send(*at, "POST", target, body.dump());
      last_response_ = std::to_string(response.status) + " " + response.body;
      if (response.status == 400) log_.report(lists_matches, query.text() + ": " + last_response_);
      if (response.status != 200) co_return std::nullopt;
      const json page = json::parse(response.body);
      if (body.contains("count"))
        items.push_back(page);
      else if (page.at("items").size() > body.at("limit"))
        log_.report(lists_matches, query.text() + " exceeds its limit");
      else
        items.insert(items.end(), page.at("items").begin(), page.at("items").end());
      if (page.at("more") == false) co_return items;
      body["cursor"] = page.at("cursor");
    }
  }

  Task<void> query_step() { return check_query(false); }
  Task<void> count_step() { return check_query(true); }

  Task<void> check_query(bool counts) {
    const std::optional<NodeId> at = some_node();
    if (!at) co_return;
    RunningQuery query{random_.below(buckets.size())};
    query.index = &test_indexes().at(random_.one_in(2) ? 0 : random_.below(test_indexes().size()));
    if (random_.one_in(10)) query.index = &no_index;
    query.body = random_query(*query.index, random_);
    query.scope = draw_scope(cluster_, *at, random_);
    if (counts) {
      query.body["count"] = true;
      query.body["group_by"] = "id";
    }
    const KeyStates before = keys_.at(query.bucket);
    const std::optional<std::vector<json>> items = co_await run_query(query);
    if (!items) co_return;
    if (!counts) check_order(query, *items);
    for (const auto& [name, key] : before)
      if (key.settled && key.changes == keys_.at(query.bucket).at(name).changes &&
          key.scope.intersects(query.scope))
        check_settled(query, *items, name, key);
  }

  void check_order(const RunningQuery& query, const std::vector<json>& items) {
    std::optional<Position> previous;
    for (const json& item : items) {
      log_.count(lists_matches);
      const std::optional<Position> position =
          position_of(*query.index, query.body, item.at("key"), item.at("document"));
      if (!position || (previous && !comes_before(*query.index, query.body, *previous, *position)))
        return log_.report(lists_matches, query.text() + " lists " + item.dump());
      previous = position;
    }
  }

  void check_settled(const RunningQuery& query, const std::vector<json>& items,
                     const std::string& name, const KeyState& key) {
    const bool matches = position_of(*query.index, query.body, name, key.value).has_value();
    if (query.body.contains("count")) return check_counted(query, items, name, matches);
    const char* const rule = !matches ? omits_settled : key.merged ? lists_merged : lists_settled;
    log_.count(rule);
    json listed = json::array();
    for (const json& item : items)
      if (item.at("key") == name) listed.push_back(item.at("document"));
    if (listed != (matches ? json::array({key.value}) : json::array()))
      log_.report(rule, query.text() + " gives " + listed.dump() + " for " + name + ", which is " +
                            key.value.dump() + key.scope.text());
  }

  void check_counted(const RunningQuery& query, const std::vector<json>& pages,
                     const std::string& name, bool matches) {
    if (matches) log_.count(counts_settled);
    int count = 0;
    for (const json& page : pages)
      for (const json& group : page.at("groups"))
        if (group.at("value") == name) count += group.at("count").get<int>();
    if (count != (matches ? 1 : 0))
      log_.report(counts_settled,
                  query.text() + " counts " + name + " " + std::to_string(count) + " times");
  }

  // After the faults.

  /// All values of each key, the newest first.
  using Contents = std::map<std::string, std::vector<json>>;

  Task<std::optional<Contents>> read_all(NodeId at, std::size_t bucket) {
    kv::List list;
    list.bucket = buckets.at(bucket);
    list.values = true;
    Contents contents;
    do {
      const auto page = co_await cluster_.list(at, list, 10s);
      if (!page || !*page) co_return std::nullopt;
      for (const kv::Listed& item : (*page)->items) {
        std::vector<kv::FoundValue> values{item.newest};
        if (item.siblings > 1) {
          const kv::KeyName name{list.bucket, item.key};
          const auto found = co_await cluster_.get(at, name, std::nullopt, 10s);
          if (!found || !*found) co_return std::nullopt;
          values = (*found)->values;
        }
        // Such a value has expired by some clocks, or soon will.
        const auto is_brief = [this](const kv::FoundValue& value) {
          return value.expires != 0 &&
                 value.expires < cluster_.clock().wall() + long_ttl / 2 * 1'000'000;
        };
        if (std::ranges::any_of(values, is_brief)) values.clear();
        std::vector<json>& documents = contents[item.key];
        for (const kv::FoundValue& value : values)
          documents.push_back(json::parse(value.value.view()));
      }
      list.cursor = (*page)->cursor;
    } while (!list.cursor.empty());
    co_return contents;
  }

  static json expected_items(const RunningQuery& query, const Contents& contents) {
    const auto is_before = [&query](const auto& a, const auto& b) {
      return comes_before(*query.index, query.body, a.first, b.first);
    };
    std::vector<std::pair<Position, json>> matches;
    for (const auto& [key, documents] : contents) {
      std::vector<std::pair<Position, json>> siblings;
      for (const json& document : documents) {
        if (auto position = position_of(*query.index, query.body, key, document))
          siblings.emplace_back(*std::move(position), document);
        if (query.index == &no_index) break;
      }
      if (!siblings.empty()) matches.push_back(*std::ranges::min_element(siblings, is_before));
    }
    std::ranges::sort(matches, is_before);
    json items = json::array();
    for (const auto& [position, document] : matches)
      items.push_back(json::array({position.key, document}));
    return items;
  }

  Task<bool> becomes_ready(std::size_t bucket, const TestIndex& index) {
    for (int attempt = 0; attempt < 100; ++attempt) {
      if (attempt > 0) co_await transport_.delay(300ms);
      const std::optional<NodeId> at = some_node();
      if (!at) continue;
      const bool prepared = co_await prepare(*at, bucket);
      if (!prepared) continue;
      co_await declare(*at, bucket, index);
      const auto status = co_await send(*at, "GET", index_path(bucket, index), "");
      last_response_ = status.body;
      if (status.status == 200 && json::parse(status.body).at("state") == "ready") co_return true;
    }
    co_return false;
  }

  Task<void> compare_with_scan(std::size_t bucket, const TestIndex& index,
                               const Contents& contents) {
    RunningQuery query{bucket, &index, random_query(index, random_)};
    if (random_.one_in(3)) query.body["where"].clear();
    std::optional<std::vector<json>> items;
    for (int attempt = 0; attempt < 5 && !items; ++attempt) items = co_await run_query(query);
    if (!items) co_return log_.report(equals_scan, query.text() + " fails: " + last_response_);
    json listed = json::array();
    for (const json& item : *items) {
      const auto stored = contents.find(item.at("key"));
      if (stored == contents.end() || !stored->second.empty())
        listed.push_back(json::array({item.at("key"), item.at("document")}));
    }
    if (!listed.empty()) log_.count(equals_scan);
    if (const json expected = expected_items(query, contents); listed != expected)
      log_.report(equals_scan,
                  query.text() + " gives " + listed.dump() + " instead of " + expected.dump());
    co_await compare_totals(std::move(query), contents);
  }

  Task<void> compare_totals(RunningQuery query, const Contents& contents) {
    add_random_totals(query.body, random_);
    json& lasting = query.body["where"]["id"]["in"] = json::array();
    for (const auto& [key, values] : contents)
      if (!values.empty()) lasting.push_back(key);
    std::optional<std::vector<json>> pages;
    for (int attempt = 0; attempt < 5 && (!pages || pages->size() > 1); ++attempt)
      pages = co_await run_query(query);
    if (!pages || pages->size() > 1)
      co_return log_.report(totals_equal_scan,
                            query.text() + " does not end in one page: " + last_response_);
    std::vector<json> documents;
    for (const json& item : expected_items(query, contents)) documents.push_back(item.at(1));
    if (!documents.empty()) log_.count(totals_equal_scan);
    json& totals = pages->front();
    totals.erase("more");
    totals.erase("examined");
    if (const json expected = totals_of(query.body, documents); totals != expected)
      log_.report(totals_equal_scan,
                  query.text() + " gives " + totals.dump() + " instead of " + expected.dump());
  }

  Task<void> verify_queries() {
    for (std::size_t bucket = 0; bucket < buckets.size(); ++bucket) {
      for (const TestIndex& index : test_indexes()) {
        const bool ready = co_await becomes_ready(bucket, index);
        if (!ready) co_return log_.report(equals_scan, "an index is not ready: " + last_response_);
      }
      const std::optional<Contents> contents = co_await read_all(*some_node(), bucket);
      if (!contents) co_return log_.report(equals_scan, "the scan fails");
      co_await compare_with_scan(bucket, no_index, *contents);
      for (int round = 0; round < 2; ++round)
        for (const TestIndex& index : test_indexes())
          co_await compare_with_scan(bucket, index, *contents);
    }
  }

  SimCluster& cluster_;
  SeededRandom random_;
  CheckLog& log_;
  SimTransport transport_;
  const bool lww_ = random_.one_in(3);
  const bool placed_ = random_.one_in(4);  // by the delimiter of the index "tenant"
  Instant end_{};
  unsigned clients_ = 0;
  std::array<KeyStates, buckets.size()> keys_;
  std::vector<NodeId> machines_;  // that served at the end
  std::string last_response_;
};

QueryClients::QueryClients(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
    : impl_(std::make_unique<Impl>(cluster, seed, log)) {}

QueryClients::~QueryClients() = default;

void QueryClients::fill(unsigned keys) { impl_->fill(keys); }
void QueryClients::start(Duration time) { impl_->start(time); }
void QueryClients::finish() { impl_->finish(); }
void QueryClients::verify() { impl_->verify(); }
void QueryClients::verify_disks(bool after_corruption) { impl_->verify_disks(after_corruption); }

std::vector<std::string> QueryClients::checks() {
  return {lists_settled, lists_merged,   omits_settled,  lists_matches,
          equals_scan,   rows_are_exact, counts_settled, totals_equal_scan};
}

}  // namespace ouro::node
