#include "tests/node/typed_clients.hpp"

#include "base/check.hpp"
#include "kv/model/retries.hpp"
#include "kv/model/types/member_key.hpp"
#include "runtime/backup_records.hpp"
#include "sim/run.hpp"
#include "tests/node/bucket_mirror.hpp"
#include "tests/node/clock_witness.hpp"
#include "tests/node/idempotency_keys.hpp"
#include "tests/node/sim_cluster.hpp"
#include "tests/node/typed_buckets.hpp"
#include "tests/node/typed_history.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

namespace ouro::node {
namespace {

constexpr const char* typed_no_siblings = "a typed read returns one value and no context";
constexpr const char* typed_replicas_agree = "the replicas of a typed key agree";
constexpr const char* typed_scan_agrees = "a scan of a typed bucket agrees with reads";
constexpr const char* typed_accepted = "a valid typed write is not rejected as invalid";
constexpr const char* typed_served = "a whole cluster serves typed reads";
constexpr const char* typed_backed_up = "a backup has one value for each typed key and expiry";
constexpr const char* typed_watch_agrees = "a watch of a typed bucket ends with what reads return";
/// Counted only: it shows whether a run reaches the reuse of slots.
constexpr const char* typed_slot_reused = "counter: incremented by a node with a reused slot";

/// The fields "n/x" and "n/y" are members of the object "n".
std::string patch_text(const TypedHistory::Write& write) {
  std::map<std::string, std::string> values;
  for (const auto& [path, value] : write.stores) values[path] = '"' + value + '"';
  for (const std::string& path : write.removes) values[path] = "null";
  std::string outer, inner;
  for (const auto& [path, value] : values) {
    const bool nested = path.starts_with("n/");
    (nested ? inner : outer) += ",\"" + path.substr(nested ? 2 : 0) + "\":" + value;
  }
  if (write.removes.contains("n/x") && write.removes.contains("n/y"))
    outer += R"(,"n":null)";
  else if (!inner.empty())
    outer += R"(,"n":{)" + inner.substr(1) + "}";
  return "{" + outer.substr(1) + "}";
}

/// The fields of a rendered document that has only objects, and strings without escapes.
TypedHistory::Parts document_fields(std::string_view text) {
  TypedHistory::Parts fields;
  std::vector<std::string> path;
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (text[at] == '}' && !path.empty()) path.pop_back();
    if (text[at] != '"') continue;
    const std::size_t end = std::min(text.find('"', at + 1), text.size());
    std::string word(text.substr(at + 1, end - at - 1));
    at = end;
    if (end + 1 < text.size() && text[end + 1] == ':') {
      path.push_back(std::move(word));
      continue;
    }
    std::string name;
    for (const std::string& step : path) name += (name.empty() ? "" : "/") + step;
    fields[name] = std::move(word);
    if (!path.empty()) path.pop_back();
  }
  return fields;
}

}  // namespace

class TypedClients::Clients {
 public:
  Clients(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
      : cluster_(cluster), random_(seed), log_(log), witness_(cluster) {
    // Not in every run, because a watched bucket keeps the dot logs of its whole family.
    if (!random_.one_in(3)) return;
    watched_ = merging_types.at(random_.below(merging_types.size()));
    mirror_.emplace(cluster, typed_bucket(watched_));
    cluster.expect_retained_logs(true);
  }

  void start(Duration time) {
    end_ = now() + time;
    for (const bool renewing : {false, true})
      for (unsigned& running = running_.at(renewing); running < (renewing ? 2U : 3U); ++running)
        sim::spawn(cluster_.scheduler(), sim::outside, work(renewing));
    if (!mirror_ || std::exchange(following_, true)) return;
    sim::spawn(cluster_.scheduler(), sim::outside, follow(*mirror_));
  }

  void finish() {
    const auto ended = [this] { return running_[0] + running_[1] == 0 && !following_; };
    check(cluster_.scheduler().run_until(ended, std::chrono::hours(1)));
  }

  void verify() {
    check(running_[0] + running_[1] == 0);
    check(sim::run(cluster_.scheduler(), sim::outside, read_all(), std::chrono::hours(1)));
    if (mirror_) end_watch();
  }

  ClockWitness& witness() { return witness_; }

 private:
  using Ack = TypedHistory::Ack;
  using Read = TypedHistory::Read;
  using Type = cluster::BucketType;
  using Response = std::optional<kv::Outcome<kv::Written>>;
  static constexpr Duration timeout = std::chrono::seconds(2);
  static constexpr std::array<const char*, 4> part_names{"a", "b", "n/x", "n/y"};

  enum class Quorums : std::uint8_t { ordinary, strict, mixed };
  /// What a retry needs of the write with the same index in the history.
  struct Sent {
    bool strict = false;
    std::string idempotency_key{};
    bool in_progress = false;
    std::optional<unsigned> w{};
    bool local = false;  ///< With regions. `w` implies it.
  };
  struct Key {
    TypedHistory history;
    Instant created;
    Quorums quorums;
    bool deletable;  ///< An indeterminate delete can explain any later loss, so some keys get none.
    std::vector<Sent> sent{};
    std::size_t idempotent = 0;
    std::optional<Read> agreed{};  ///< The final value, if it cannot expire.
    bool renewable = false;        ///< A document whose writes also renew it or make it permanent.
  };

  Instant now() { return cluster_.clock().now(); }
  static kv::KeyName name_of(const Key& key) {
    return {typed_bucket(key.history.type), key.history.key};
  }

  Task<void> work(bool renewing) {
    while (now() < end_) {
      co_await step(renewing);
      // Without a pause, a request arrives before the previous write has reached every replica.
      const std::uint64_t pause_us = random_.one_in(2) ? 1 + random_.below(1'500'000) : 1;
      const Instant next = std::min(end_, now() + std::chrono::microseconds(pause_us));
      co_await sleep_until(cluster_.clock(), next);
    }
    --running_.at(renewing);
  }

  Task<void> follow(BucketMirror& mirror) {
    while (now() < end_) {
      if (const std::optional<NodeId> at = some_node()) co_await watch(mirror, *at);
      const Instant next = std::min(end_, now() + std::chrono::milliseconds(random_.below(2000)));
      co_await sleep_until(cluster_.clock(), next);
    }
    following_ = false;
  }

  /// Switches the bucket's watches off, after which the dot logs must be trimmed.
  void end_watch() {
    mirror_.reset();
    cluster_.expect_retained_logs(false);
    const auto is_trimmed = [this] {
      const std::optional<NodeId> at = some_node();
      if (!at) return false;
      cluster::SetBucket set = watched_bucket(*at);
      if (std::exchange(set.properties.watch, false))
        static_cast<void>(cluster_.carry_out(*at, set, timeout));
      cluster_.scheduler().run_for(std::chrono::seconds(3));
      return cluster_.whole();
    };
    for (int round = 0; round < 60; ++round)
      if (is_trimmed()) return;
    log_.report(typed_served, "not settled after the watch has ended: " + cluster_.unsettled());
  }

  cluster::SetBucket watched_bucket(NodeId at) {
    const std::string name = typed_bucket(watched_);
    return {name, cluster_.node(at).metadata().view()->bucket(name), cluster::BucketContent::some};
  }

  /// Switches the bucket's watches on if necessary. Returns whether the mirror is current.
  Task<bool> watch(BucketMirror& mirror, NodeId at) {
    if (!knows_typed_bucket(cluster_, at, watched_)) co_return false;
    cluster::SetBucket set = watched_bucket(at);
    if (std::exchange(set.properties.watch, true)) co_return co_await mirror.follow(at, timeout);
    cluster::CommandBody body = std::move(set);
    static_cast<void>(co_await cluster_.ask_to_carry_out(at, std::move(body), timeout));
    co_return false;
  }

  std::optional<NodeId> some_node() {
    const std::vector<NodeId> serving = cluster_.serving();
    if (serving.empty()) return std::nullopt;
    return serving[random_.below(serving.size())];
  }

  Task<void> step(bool renewing) {
    Type type = Type::document;
    if (!renewing) type = random_.one_in(4) ? Type::counter : merging_types.at(random_.below(3));
    const std::optional<NodeId> at = some_node();
    if (!at) co_return;
    if (!knows_typed_bucket(cluster_, *at, type)) {
      cluster::CommandBody body = typed_bucket_command(cluster_, *at, type);
      static_cast<void>(co_await cluster_.ask_to_carry_out(*at, std::move(body), timeout));
      co_return;
    }
    const bool backs_up = random_.one_in(renewing ? 20 : 40);
    if (backs_up) co_return co_await back_up(type, *at);
    Key& key = renewing ? renewable_key() : some_key(type);
    const bool strict =
        key.quorums == Quorums::mixed ? random_.one_in(2) : key.quorums == Quorums::strict;
    if (!key.sent.empty() && random_.one_in(4)) co_return co_await read(key, *at, strict);
    std::size_t index = key.sent.empty() ? 0 : random_.below(key.sent.size());
    if (key.sent.empty() || !can_retry(key, index) || random_.one_in(2))
      index = add_write(key, strict);
    const bool may_fail_over = type == Type::document && !strict && can_retry(key, index) &&
                               key.history.writes[index].attempts.empty();
    if (may_fail_over && random_.one_in(2)) co_return co_await fail_over(key, index, *at);
    co_await write(key, index, *at);
    while (can_retry(key, index) && key.history.writes[index].attempts.back().ack < Ack::majority) {
      const std::optional<NodeId> other = some_node();
      if (!other || !knows_typed_bucket(cluster_, *other, type) || random_.one_in(4)) break;
      co_await write(key, index, *other);
    }
    if (type == Type::counter && key.history.writes[index].removes_all)
      co_await increment_everywhere(key);
    if (type == Type::document && random_.one_in(4)) co_await race_everywhere(key, index);
  }

  /// The response to a first attempt is lost. The client retries on another node, and then removes
  /// what it wrote.
  Task<void> fail_over(Key& key, std::size_t index, NodeId first) {
    key.sent[index].w = 1;
    co_await write(key, index, first);
    key.sent[index].w.reset();
    std::optional<NodeId> at = some_node();
    if (at && cluster_.region_of(*at) == cluster_.region_of(first)) at = some_node();
    const auto serves = [&] {
      return std::ranges::count(cluster_.serving(), *at) > 0 &&
             knows_typed_bucket(cluster_, *at, Type::document);
    };
    if (!at || !serves()) co_return;
    key.sent[index].local = true;
    co_await write(key, index, *at);
    if (!serves()) co_return;
    TypedHistory::Write removal{.removes_all = key.deletable && random_.one_in(2)};
    if (!removal.removes_all) removal.removes.insert("w" + std::to_string(index));
    key.history.writes.push_back(std::move(removal));
    key.sent.emplace_back().local = true;
    co_await write(key, key.sent.size() - 1, *at);
  }

  /// Repeats a write, or renews its document, with w=1. A node that is cut off then stores a second
  /// attempt, or copies the fields that the write has replaced.
  Task<void> race_everywhere(Key& key, std::size_t written) {
    const std::vector<NodeId> nodes = cluster_.serving();
    for (const NodeId at : nodes) {
      if (std::ranges::count(cluster_.serving(), at) == 0) continue;
      if (!knows_typed_bucket(cluster_, at, Type::document) || random_.one_in(2)) continue;
      std::size_t index = written;
      if (key.renewable) {
        index = key.sent.size();
        key.history.writes.push_back({.stores = {{"w" + std::to_string(index), "renewed"}},
                                      .renews = true,
                                      .permanent = random_.one_in(2)});
        key.sent.emplace_back();
      } else if (!can_retry(key, index) || key.sent[index].strict) {
        break;
      }
      key.sent[index].w = 1;
      co_await write(key, index, at);
    }
  }

  /// With w=1, so that a node which is cut off continues the share that a delete has just removed.
  Task<void> increment_everywhere(Key& key) {
    const std::vector<NodeId> nodes = cluster_.serving();
    for (const NodeId at : nodes) {
      const std::size_t index = key.sent.size();
      if (index >= TypedHistory::counter_writes_max) break;
      if (std::ranges::count(cluster_.serving(), at) == 0) continue;
      if (!knows_typed_bucket(cluster_, at, Type::counter)) continue;
      key.history.writes.push_back({TypedHistory::increment(index)});
      key.sent.emplace_back().w = 1;
      co_await write(key, index, at);
    }
  }

  /// Each type has a busy key, and a quiet one that lasts through restarts and arc moves.
  Key& some_key(Type type) {
    const bool quiet = random_.one_in(3);
    Key*& key = current_[{type, quiet}];
    const std::size_t writes_max = quiet ? TypedHistory::counter_writes_max : 10;
    if (key != nullptr && key->sent.size() < writes_max) return *key;
    constexpr std::array<int, 6> ttls{0, 0, 0, 3, 8, 3600};
    const std::chrono::seconds ttl(ttls.at(random_.below(ttls.size())));
    const auto quorums = static_cast<Quorums>(random_.below(3));
    keys_.push_back(
        {{type, "k" + std::to_string(keys_.size()), ttl}, now(), quorums, !random_.one_in(3)});
    key = &keys_.back();
    return *key;
  }

  Key& renewable_key() {
    if (renewable_ != nullptr && renewable_->sent.size() < 12) return *renewable_;
    constexpr std::array<int, 4> ttls{0, 4, 6, 10};
    const std::chrono::seconds ttl(ttls.at(random_.below(ttls.size())));
    const auto quorums = static_cast<Quorums>(random_.below(3));
    keys_.push_back({{Type::document, "k" + std::to_string(keys_.size()), ttl},
                     now(),
                     quorums,
                     random_.one_in(3)});
    renewable_ = &keys_.back();
    renewable_->renewable = true;
    return *renewable_;
  }

  static bool can_retry(const Key& key, std::size_t index) {
    return !key.sent[index].idempotency_key.empty() && !key.sent[index].in_progress &&
           key.history.writes[index].attempts.size() < TypedHistory::attempts_max;
  }

  TypedHistory::Write random_write(const Key& key) {
    const Type type = key.history.type;
    const std::size_t index = key.sent.size();
    TypedHistory::Write write;
    write.removes_all = key.deletable && index > 0 && random_.one_in(type == Type::counter ? 5 : 8);
    if (write.removes_all && (type != Type::document || random_.one_in(2))) return write;
    if (type == Type::counter) return {TypedHistory::increment(index)};
    const std::string value = type == Type::document ? "v" + std::to_string(index) : "";
    // No other write names this field, so it shows whether the patch was applied.
    if (type == Type::document) write.stores["w" + std::to_string(index)] = value;
    const std::size_t first = random_.below(part_names.size());
    const std::size_t count = 1 + random_.below(2);
    for (std::size_t offset = 0; offset < count; ++offset) {
      const char* const part = part_names.at((first + offset) % part_names.size());
      if (!write.removes_all && random_.one_in(3))
        write.removes.insert(part);
      else
        write.stores[part] = value;
    }
    if (!key.renewable) return write;
    write.renews = !write.removes_all && random_.one_in(3);
    write.permanent = (write.renews || write.removes_all) && random_.one_in(2);
    return write;
  }

  std::size_t add_write(Key& key, bool strict) {
    const std::size_t index = key.sent.size();
    TypedHistory::Write write = random_write(key);
    Sent sent{strict};
    // A repeated delete of a set also removes the members that were added since.
    const bool repeatable = key.history.type != Type::set || !write.removes_all;
    if (repeatable && key.idempotent + 1 < kv::receipts_least && random_.one_in(2)) {
      sent.idempotency_key = idempotency_key_of(key.history.key, index, cluster_.clock().wall());
      ++key.idempotent;
    }
    key.history.writes.push_back(std::move(write));
    key.sent.push_back(std::move(sent));
    return index;
  }

  template <class Result>
  static Ack ack_of(const std::optional<kv::Outcome<Result>>& outcome, bool strict,
                    const RequestScope& scope) {
    if (!outcome) return Ack::unknown;
    if (!*outcome) return outcome->error().indeterminate ? Ack::unknown : Ack::rejected;
    if (!scope.had_majority(**outcome)) return Ack::minority;
    return strict ? Ack::strict : Ack::majority;
  }

  Task<Response> send(const Key& key, std::size_t index, NodeId at, const RequestQuorums& quorums) {
    const TypedHistory::Write& write = key.history.writes[index];
    const Type type = key.history.type;
    const kv::WriteTerms terms{.pw = quorums.pw,
                               .idempotency_key = key.sent[index].idempotency_key,
                               .scope = write.attempts.back().scope.scope,
                               .attempt = attempt_number(write.attempts.size())};
    const auto ttl =
        static_cast<std::uint64_t>(write.permanent ? 0 : key.history.ttl / std::chrono::seconds(1));
    if (write.removes_all && write.stores.empty()) {
      kv::Remove remove{name_of(key), {}, quorums.w, {}, terms};
      if (type == Type::set) return cluster_.remove_set(at, std::move(remove), timeout);
      return cluster_.remove(at, std::move(remove), timeout);
    }
    if (type == Type::set) {
      kv::SetUpdate update{name_of(key), {}, {}, quorums.w, {}, terms, ttl};
      for (const auto& member : write.stores) update.add.push_back(member.first);
      update.remove.assign(write.removes.begin(), write.removes.end());
      return cluster_.update_set(at, std::move(update), timeout);
    }
    std::string body = type == Type::counter ? write.stores.begin()->first : patch_text(write);
    kv::Put put{name_of(key), SharedBytes(std::move(body)), "", {}, {}, {}, terms, ttl};
    put.w = key.sent[index].w ? key.sent[index].w : quorums.w;
    if (!write.removes_all)
      put.update = type == Type::counter ? kv::Update::add : kv::Update::patch;
    if (write.renews) put.update = kv::Update::renew;
    return cluster_.put(at, std::move(put), timeout);
  }

  Task<void> write(Key& key, std::size_t index, NodeId at) {
    RequestScope scope = draw_scope(cluster_, at, random_);
    if (scope.scope && (key.sent[index].w || key.sent[index].local))
      scope.scope = cluster::Scope::local;
    const auto quorums =
        parse_quorums(cluster_, at, name_of(key).bucket, key.sent[index].strict, scope);
    const bool slot_reused = has_reused_slot(at);
    key.history.writes[index].attempts.push_back(
        {now(), now(), Ack::unknown, to_integer(at), scope});
    key.sent[index].in_progress = true;
    const Response response = co_await send(key, index, at, quorums);
    key.sent[index].in_progress = false;
    TypedHistory::Write& written = key.history.writes[index];
    TypedHistory::Attempt& attempt = written.attempts.back();
    attempt.ended = now();
    attempt.ack = ack_of(response, quorums.strict, scope);
    // The response does not say which replicas the scan for the members has read.
    if (key.history.type == Type::set && written.removes_all)
      attempt.ack = std::min(attempt.ack, Ack::minority);
    // Its only copy may be on a node that is declared lost.
    if (key.sent[index].w && attempt.ack == Ack::minority) attempt.ack = Ack::unknown;
    if (response && !*response) verify_failure(key, response->error());
    if (!response || !*response || key.history.type != Type::counter || written.removes_all)
      co_return;
    if (slot_reused) log_.count(typed_slot_reused);
    Read sum{{attempt.began, attempt.ended, Ack::minority, attempt.node}, {}, (*response)->sum};
    verify_read(key, sum);
  }

  bool has_reused_slot(NodeId at) {
    const auto view = cluster_.node(at).metadata().view();
    const auto slot = view->parts().counter_slots.find(cluster_.id_of(at));
    return slot != view->parts().counter_slots.end() && slot->second.previous_node != NodeId{};
  }

  void verify_failure(const Key& key, const kv::Failure& failure) {
    using enum kv::FailureCode;
    constexpr std::array invalid{key_reused, wrong_type,  bad_body,         too_large,
                                 overflow,   bad_context, too_many_siblings};
    expect(typed_accepted, std::ranges::count(invalid, failure.code) == 0, key, failure.detail);
  }

  void expect(const char* promise, bool holds, const Key& key, const std::string& detail) {
    log_.count(promise);
    if (!holds) log_.report(promise, name_of(key).bucket + " " + key.history.key + ": " + detail);
  }

  void verify_read(Key& key, Read& read) {
    read.clocks_right = witness_.time_was_known(key.created);
    key.history.verify(read, log_);
    if (read.attempt.ack == Ack::strict) key.history.strict_reads.push_back(read);
  }

  static void take_value(Type type, std::string_view value, Read& read) {
    if (type == Type::counter) read.sum = value;
    if (type == Type::document) read.parts.merge(document_fields(value));
    if (read.only) read.parts[*read.only] = "";
  }

  /// Of a set it tests one member. Nothing if the request failed.
  Task<std::optional<Read>> get(Key& key, NodeId at, kv::Get request) {
    const bool strict = request.pr.has_value();
    Read read{
        {now(), now(), Ack::unknown, to_integer(at), {request.scope, cluster_.region_of(at)}}};
    std::optional<kv::Outcome<kv::Found>> found;
    if (key.history.type == Type::set) {
      read.only = part_names.at(random_.below(part_names.size()));
      found = co_await cluster_.find_member(at, std::move(request), *read.only, timeout);
    } else {
      found = co_await cluster_.get(at, std::move(request), timeout);
    }
    if (!found || !*found) co_return std::nullopt;
    read.attempt.ended = now();
    read.attempt.ack = ack_of(found, strict, read.attempt.scope);
    const std::vector<kv::FoundValue>& values = (*found)->values;
    expect(typed_no_siblings, values.size() <= 1 && (*found)->context.empty(), key,
           std::to_string(values.size()) + " values");
    if (!values.empty()) take_value(key.history.type, values.front().value.view(), read);
    co_return read;
  }

  Task<void> read(Key& key, NodeId at, bool strict) {
    const RequestScope scope = draw_scope(cluster_, at, random_);
    const auto quorums = parse_quorums(cluster_, at, name_of(key).bucket, strict, scope);
    kv::Get request{name_of(key), quorums.r, {}, quorums.pr, scope.scope};
    std::optional<Read> result = co_await get(key, at, std::move(request));
    if (result) verify_read(key, *result);
  }

  /// A backup that misses no node has every acknowledged write, as a majority read does.
  Task<void> back_up(Type type, NodeId at) {
    kv::RangeRead request;
    request.bucket = typed_bucket(type);
    request.generation = cluster_.node(at).metadata().view()->bucket(request.bucket).generation;
    TypedHistory::Attempt attempt{now(), now(), Ack::majority, to_integer(at)};
    std::vector<RecordPage> pages;
    do {
      if (!cluster_.running(at)) co_return;
      const auto page = co_await cluster_.read_range(at, request, timeout);
      if (!page || !*page) co_return;
      if (!(*page)->missed.empty()) attempt.ack = Ack::minority;
      request.cursor = (*page)->cursor;
      pages.push_back(**page);
    } while (!request.cursor.empty());
    attempt.ended = now();
    for (Key& key : keys_)
      if (key.history.type == type) verify_backup(key, pages, attempt);
  }

  void verify_backup(Key& key, const std::vector<RecordPage>& pages,
                     const TypedHistory::Attempt& attempt) {
    Read result{attempt};
    if (key.history.type == Type::document) result.permanent.emplace();
    for (const RecordPage& page : pages)
      for (RecordIterator each(page.records); each.next();) {
        const auto& record = each.record();
        const bool is_set = key.history.type == Type::set;
        const auto member = is_set ? kv::split_member_key(record.key) : std::nullopt;
        if (member ? member->set != key.history.key : record.key != key.history.key) continue;
        if (member) result.parts[member->member] = "";
        std::set<WallTime> expiries;
        for (const RecordValue& value : record.values) {
          take_value(key.history.type, value.bytes, result);
          if (!result.permanent) continue;
          expiries.insert(value.expires);
          for (const auto& field : document_fields(value.expires == 0 ? value.bytes : ""))
            result.permanent->insert(field.first);
        }
        expect(typed_backed_up, record.values.size() == std::max<std::size_t>(expiries.size(), 1),
               key, std::to_string(record.values.size()) + " values");
      }
    verify_read(key, result);
  }

  /// The whole value at one replica.
  Task<std::optional<Read>> read_replica(Key& key, NodeId at) {
    if (key.history.type != Type::set) {
      kv::Get request{name_of(key), 1, {}};
      co_return co_await get(key, at, std::move(request));
    }
    Read result{{now(), now(), Ack::minority, to_integer(at)}};
    kv::MemberList request{name_of(key), kv::list_limit_default, "", 1, {}};
    for (bool more = true; more;) {
      const auto page = co_await cluster_.list_members(at, request, timeout);
      if (!page || !*page) co_return std::nullopt;
      for (const std::string& member : (*page)->members) result.parts[member] = "";
      request.cursor = (*page)->cursor;
      more = (*page)->more;
    }
    result.attempt.ended = now();
    co_return result;
  }

  static std::string text_of(const Read& read) {
    std::string text = read.sum;
    for (const auto& [part, value] : read.parts)
      text.append(" ").append(part).append("=").append(value);
    return text;
  }

  Task<void> read_replicas(Key& key) {
    for (const NodeId at : cluster_.serving()) {
      std::optional<Read> result = co_await read_replica(key, at);
      const std::string through = "through " + std::to_string(to_integer(at));
      expect(typed_served, result.has_value(), key, through);
      if (!result) continue;
      result->converged = true;
      if (key.agreed) {
        const std::string first = text_of(*key.agreed), text = text_of(*result);
        std::string both = through;
        both.append(" ").append(text).append(", but before ").append(first);
        expect(typed_replicas_agree, text == first, key, both);
        if (text == first) continue;
      }
      verify_read(key, *result);
      if (key.history.ttl == Duration::zero() && !key.agreed) key.agreed = std::move(result);
    }
  }

  Task<void> scan(Type type, NodeId at) {
    kv::List request;
    request.bucket = typed_bucket(type);
    request.values = type != Type::set;
    std::multimap<std::string, Read> listed;
    for (bool more = true; more;) {
      const auto page = co_await cluster_.list(at, request, 5 * timeout);
      if (!page || !*page) co_return log_.report(typed_served, "a scan of " + request.bucket);
      for (const kv::Listed& item : (*page)->items)
        take_value(type, item.newest.value.view(), listed.emplace(item.key, Read())->second);
      request.cursor = (*page)->cursor;
      more = (*page)->more;
    }
    for (const Key& key : keys_) {
      if (key.history.type != type || !key.agreed) continue;
      const std::size_t count = listed.count(key.history.key);
      const std::string expected = text_of(*key.agreed);
      const std::string text = count == 0 ? "" : text_of(listed.find(key.history.key)->second);
      const bool same = type == Type::set ? (count == 0) == expected.empty() : text == expected;
      std::string detail = "listed " + std::to_string(count);
      detail.append(" times as ").append(text).append(", read as ").append(expected);
      expect(typed_scan_agrees, count <= 1 && same, key, detail);
    }
  }

  Task<void> verify_watch(BucketMirror& mirror) {
    // Faults may have prevented the creation of the bucket.
    const auto is_watched = [this](const Key& key) { return key.history.type == watched_; };
    if (std::ranges::none_of(keys_, is_watched)) co_return;
    bool current = false;
    for (int round = 0; round < 20 && !current; ++round) {
      if (const std::optional<NodeId> at = some_node()) current = co_await watch(mirror, *at);
      const Instant next = now() + std::chrono::milliseconds(200);
      co_await sleep_until(cluster_.clock(), next);
    }
    if (!current) co_return log_.report(typed_served, "a watch of " + typed_bucket(watched_));
    for (const Key& key : keys_) {
      if (key.history.type != watched_ || !key.agreed) continue;
      Read mirrored;
      for (const auto& [name, value] : mirror.values()) {
        if (name.first != key.history.key) continue;
        if (watched_ == Type::set) mirrored.only = name.second;
        take_value(watched_, value, mirrored);
      }
      const std::string text = text_of(mirrored), expected = text_of(*key.agreed);
      std::string detail = "watched as " + text;
      detail.append(", read as ").append(expected);
      expect(typed_watch_agrees, text == expected, key, detail);
    }
  }

  Task<void> read_all() {
    for (Key& key : keys_) co_await read_replicas(key);
    for (const Type type : merging_types)
      if (const std::optional<NodeId> at = some_node()) co_await scan(type, *at);
    if (mirror_) co_await verify_watch(*mirror_);
  }

  SimCluster& cluster_;
  SeededRandom random_;
  CheckLog& log_;
  ClockWitness witness_;
  std::deque<Key> keys_;
  std::map<std::pair<Type, bool>, Key*> current_;
  Key* renewable_ = nullptr;
  Type watched_ = Type::document;
  std::optional<BucketMirror> mirror_;  // of the bucket of that type
  bool following_ = false;
  std::array<unsigned, 2> running_{};  // the ordinary clients, and those that renew
  Instant end_{};
};

TypedClients::TypedClients(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
    : clients_(std::make_unique<Clients>(cluster, seed, log)) {}

TypedClients::~TypedClients() = default;

void TypedClients::start(Duration time) { clients_->start(time); }

void TypedClients::finish() { clients_->finish(); }

void TypedClients::verify() { clients_->verify(); }

ClockWitness& TypedClients::witness() { return clients_->witness(); }

std::vector<std::string> TypedClients::checks() {
  std::vector<std::string> names = TypedHistory::checks();
  names.insert(names.end(), {typed_no_siblings, typed_replicas_agree, typed_scan_agrees,
                             typed_accepted, typed_served, typed_backed_up, typed_watch_agrees});
  return names;
}

}  // namespace ouro::node
