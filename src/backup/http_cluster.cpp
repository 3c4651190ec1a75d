#include "backup/http_cluster.hpp"

#include "backup/environment.hpp"
#include "backup/format/table_list.hpp"
#include "backup/http_response.hpp"
#include "base/base64.hpp"
#include "client/rate_limit_wait.hpp"
#include "client/sdk/transport.hpp"
#include "runtime/backup_formats.hpp"
#include "runtime/url.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <stdexcept>
#include <utility>

namespace ouro::backup {
namespace {

/// Longer than the routes' own deadlines.
constexpr std::chrono::seconds cluster_request_timeout{70};
/// A node that hangs must not hold up a follower for long.
constexpr std::chrono::seconds changes_request_timeout{15};
/// Nor may it hold up a follower that was told to stop.
constexpr std::chrono::seconds last_report_timeout{2};
constexpr std::string_view follower_report_path = "/v1/backup/last/follower";
constexpr std::string_view scan_path = "/v1/backup/scan";
constexpr std::string_view restores_path = "/v1/backup/restores/";

Error error_of(const client::Answer& answer) {
  if (answer.code == "no_such_route")
    return {ErrorCode::unsupported, "the node's release is too old; upgrade all nodes first"};
  ErrorCode code = ErrorCode::io;
  if (answer.retryable || answer.indeterminate || answer.status == 429 ||
      (answer.status >= 502 && answer.status <= 504))
    code = ErrorCode::busy;
  if (answer.status == 401 || answer.status == 403) code = ErrorCode::denied;
  if (answer.code == "unknown_bucket" || answer.code == "unknown_index")
    code = ErrorCode::not_found;
  if (answer.code == "restore_conflict") code = ErrorCode::exists;
  if (answer.status == 410) code = ErrorCode::stale_epoch;
  return {code, fmt::format("{} ({} {})",
                            answer.detail.empty() ? "the node returned an error" : answer.detail,
                            answer.status, answer.code)};
}

std::string bucket_path(const char* collection, const std::string& bucket) {
  return fmt::format("/v1/backup/{}/{}", collection, percent_encode(bucket, false));
}

std::string index_path(const std::string& bucket, const std::string& name) {
  return bucket_path("indexes", bucket) + "/" + percent_encode(name, false);
}

Status status_of(const Result<std::string>& response) {
  return response ? Status() : response.error();
}

ConversionState read_conversion(const nlohmann::json& json) {
  using enum ConversionState::Phase;
  const auto read_bucket = [](const nlohmann::json& bucket) {
    return BucketInfo{bucket.at("name"), bucket.at("configured"), bucket.at("strong"),
                      bucket.at("generation")};
  };
  ConversionState state{.bucket = read_bucket(json.at("bucket"))};
  const std::string phase = json.at("phase");
  if (phase == "none") return state;
  state.phase = phase == "planned" ? planned : phase == "locked" ? locked : replaced;
  if (state.phase != planned) state.staging = read_bucket(json.at("staging"));
  state.original = json.at("original").dump();
  state.target = json.at("target").dump();
  if (!json.at("indexes").empty()) state.indexes = json.at("indexes").dump();
  json.at("rejected_options").get_to(state.rejected_options);
  json.at("unreachable").get_to(state.unreachable);
  for (const nlohmann::json& disk : json.at("disks"))
    state.disks.push_back({disk.at("node"), disk.at("free"), disk.at("share")});
  json.at("leases").get_to(state.leases);
  json.at("lease_examples").get_to(state.lease_examples);
  json.at("parts").get_to(state.parts);
  json.at("cursor").get_to(state.cursor);
  return state;
}

class HttpCluster final : public Cluster {
 public:
  HttpCluster(Sender sender, std::function<bool()> interrupted)
      : sender_(std::move(sender)), interrupted_(std::move(interrupted)) {}

  Result<ClusterInfo> info() override {
    const Result<std::string> response = send("GET", "/v1/backup");
    if (const Status supported = check_feature_level(response); !supported)
      return supported.error();
    return parse_response<ClusterInfo>(response, [](const nlohmann::json& json) {
      ClusterInfo info{std::stoull(json.at("cluster").get<std::string>(), nullptr, 16),
                       json.at("time_us"),
                       json.at("era"),
                       json.at("nodes"),
                       json.at("unreachable").get<std::vector<std::string>>(),
                       std::stoull(json.value("founding", "0"), nullptr, 16)};
      const std::string time_state = json.value("time_state", "");
      if (time_state == "unconfirmed") info.time_state = TimeState::unconfirmed;
      if (time_state == "stepped") info.time_state = TimeState::stepped;
      info.nodes_down = json.value("nodes_down", 0U);
      for (const nlohmann::json& region : json.value("regions", nlohmann::json::array()))
        info.regions.push_back({region.at("name"), region.at("nodes"), region.at("nodes_down")});
      for (const nlohmann::json& restore : json.value("restores", nlohmann::json::array()))
        info.restores.push_back({std::stoull(restore.at("id").get<std::string>(), nullptr, 16),
                                 restore.at("buckets").get<std::vector<std::string>>()});
      if (const auto defaults = json.find("defaults"); defaults != json.end()) {
        info.default_regions = defaults->at("regions");
        info.default_n = defaults->at("n");
      }
      info.history_buckets = json.value("history_buckets", std::vector<std::string>());
      info.epoch = json.value("epoch", std::uint64_t{0});
      if (const auto last = json.find("last_restore"); last != json.end())
        info.last_restore = LastRestore{std::stoull(last->value("id", "0"), nullptr, 16),
                                        last->at("epoch"), last->at("time_us")};
      if (const auto last = json.find("last_backup"); last != json.end())
        info.backups = RecordedBackups{last->at("id"), last->at("destination")};
      if (const auto follower = json.find("follower"); follower != json.end()) {
        for (const nlohmann::json& bucket : follower->at("buckets")) {
          if (bucket.contains("generation"))
            info.followed[bucket.at("name")] = {bucket.at("generation"),
                                                bucket.value("latest_us", WallTime{0})};
          if (bucket.contains("earliest"))
            info.backups.follower_destination = follower->at("destination");
        }
        info.has_follower = info.followed.size() == follower->at("buckets").size();
      }
      for (const nlohmann::json& loss : json.value("losses", nlohmann::json::array()))
        info.losses.push_back({loss.at("time_us"), loss.value("bucket", "")});
      info.awaits_follower = json.value("awaits_follower", false);
      return info;
    });
  }

  Result<bool> encrypts_at_rest() override {
    using Known = std::optional<bool>;
    const Result<Known> known =
        parse_response<Known>(send("GET", "/v1/encryption"), [](const nlohmann::json& json) {
          Known any;
          for (const nlohmann::json& node : json.at("nodes"))
            if (node.contains("enabled")) any = any.value_or(false) || node.at("enabled") == true;
          return any;
        });
    if (!known) return known.error();
    if (!*known) return Error{ErrorCode::busy, "no node reported whether it encrypts at rest"};
    return **known;
  }

  Result<NamePage> bucket_names(const std::string& cursor, bool local) override {
    std::string query = cursor.empty() ? "" : "?cursor=" + percent_encode(cursor, false);
    if (local) query += query.empty() ? "?scope=local" : "&scope=local";
    return parse_response<NamePage>(
        send("GET", "/v1/backup/buckets" + query), [](const nlohmann::json& json) {
          return NamePage{json.at("buckets").get<std::vector<std::string>>(),
                          json.value("cursor", ""),
                          json.at("missed").get<std::vector<std::string>>(),
                          json.value("missed_regions", std::vector<std::string>())};
        });
  }

  Result<BucketState> bucket(const std::string& name, bool check_empty) override {
    const std::string target = bucket_path("buckets", name) + (check_empty ? "?empty=1" : "");
    return parse_response<BucketState>(send("GET", target), [](const nlohmann::json& json) {
      const nlohmann::json& properties = json.at("properties");
      BucketInfo info{json.at("name"), json.at("configured"), properties.at("conflict") == "strong",
                      json.at("generation"), properties.dump()};
      info.converted_from = json.value("converted_from", std::uint64_t{0});
      if (json.contains("indexes")) info.indexes = json.at("indexes").dump();
      if (json.contains("tables")) {
        Result<std::vector<SavedTable>> tables = parse_table_list(json.at("tables").dump());
        if (!tables) throw std::invalid_argument(tables.error().message);  // see parse_response()
        info.tables = *std::move(tables);
      }
      return BucketState{std::move(info), json.value("bytes", std::uint64_t{0}),
                         json.value("empty", false),
                         json.value("absent_writers", std::vector<std::string>())};
    });
  }

  Result<RecordPage> read(const PageRequest& request) override {
    const bool single = request.buckets.empty();
    std::string target =
        single ? fmt::format("{}?generation={}&", bucket_path("records", request.bucket),
                             request.generation)
               : std::string(scan_path) + "?";
    target += fmt::format("first={:016x}&last={:016x}&limit={}", request.range.first,
                          request.range.last, request.limit);
    if (!request.cursor.empty()) target += "&cursor=" + percent_encode(request.cursor, false);
    if (request.leased) target += "&leased=1";
    if (!request.snapshot) target += "&snapshot=0";
    if (request.pending) target += "&pending=1";
    if (request.local) target += "&scope=local";
    if (request.since) target += fmt::format("&since={}", *request.since);
    Result<std::string> response =
        single
            ? send("GET", target)
            : send("POST", target, encode_bucket_list(request.buckets), "application/octet-stream");
    if (!response) return response.error();
    Result<RecordPage> page = decode_record_page(*std::move(response));
    const auto was_requested = [&request](const BucketRecords& bucket) {
      return bucket.index < request.buckets.size();
    };
    if (page &&
        (!std::ranges::all_of(page->buckets, was_requested) || (!single && !page->records.empty())))
      return Error{ErrorCode::io, "the node returned records of a bucket that was not requested"};
    return page;
  }

  Result<std::string> export_access() override { return send("GET", "/v1/auth/export"); }

  Result<Caller> caller() override {
    return parse_response<Caller>(send("GET", "/v1/auth/whoami"), [](const nlohmann::json& json) {
      const auto verbs = json.at("verbs").get<std::vector<std::string>>();
      return Caller{json.at("user").is_null() ? "" : json.at("user").get<std::string>(),
                    std::ranges::count(verbs, "auth") > 0};
    });
  }

  Status import_access(const std::string& access) override {
    return status_of(send("POST", "/v1/auth/import", access));
  }

  Status raise_era(std::uint64_t above) override {
    return status_of(send("POST", "/v1/backup/era", fmt::format(R"({{"above":{}}})", above)));
  }

  Status check_configure(std::span<const ConfigureStep> steps) override {
    struct Verdict {
      bool possible = true;
      bool temporary = false;
      std::string reason{};
    };
    nlohmann::json buckets = nlohmann::json::array();
    for (const ConfigureStep& step : steps)
      buckets.push_back({{"name", step.bucket},
                         {"drop", step.drop_first},
                         {"properties", nlohmann::json::parse(step.properties, nullptr, false)}});
    const std::string body = nlohmann::json{{"buckets", std::move(buckets)}}.dump(
        -1, ' ', false, nlohmann::json::error_handler_t::replace);
    const Result<Verdict> verdict = parse_response<Verdict>(
        send("POST", "/v1/backup/check", body), [](const nlohmann::json& json) -> Verdict {
          if (json.at("possible") == true) return {};
          std::string reason = json.at("reason");
          if (json.contains("bucket"))
            reason = fmt::format("bucket {}: {}", json.at("bucket").get<std::string>(), reason);
          return {false, json.at("temporary") == true, reason};
        });
    if (!verdict) return verdict.error();
    if (verdict->possible) return {};
    return Error{verdict->temporary ? ErrorCode::busy : ErrorCode::io, verdict->reason};
  }

  Status configure(const std::string& bucket, const std::string& properties) override {
    return status_of(send("PUT", bucket_path("buckets", bucket), properties));
  }

  Status drop(const std::string& bucket, bool keep_properties) override {
    const Status dropped = status_of(send(
        "DELETE", bucket_path("buckets", bucket) + (keep_properties ? "?keep=properties" : "")));
    return !dropped && dropped.error().code == ErrorCode::not_found ? Status() : dropped;
  }

  Status lock(std::uint64_t restore, const std::string& prefix,
              std::span<const std::string> buckets) override {
    nlohmann::json body{{"prefix_base64", encode_base64(prefix, Base64::standard)}};
    for (const std::string& name : buckets) body["buckets"].push_back({{"name", name}});
    return status_of(send("PUT", fmt::format("{}{:016x}", restores_path, restore),
                          body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)));
  }

  Status unlock(std::uint64_t restore) override {
    return status_of(send("DELETE", fmt::format("{}{:016x}", restores_path, restore)));
  }

  Status replace(std::uint64_t restore, const std::string& bucket,
                 const std::string& properties) override {
    return status_of(
        send("PUT", fmt::format("{}?replace={:016x}", bucket_path("buckets", bucket), restore),
             properties));
  }

  Status create_index(const std::string& bucket, const std::string& name,
                      const std::string& definition) override {
    return status_of(send("PUT", index_path(bucket, name), definition));
  }

  Result<std::string> index_state(const std::string& bucket, const std::string& name) override {
    const std::string target = fmt::format("/v1/indexes/{}/{}", percent_encode(bucket, false),
                                           percent_encode(name, false));
    return parse_response<std::string>(send("GET", target), [](const nlohmann::json& json) {
      return json.at("state").get<std::string>();
    });
  }

  Status drop_index(const std::string& bucket, const std::string& name) override {
    const Status dropped = status_of(send("DELETE", index_path(bucket, name)));
    return !dropped && dropped.error().code == ErrorCode::not_found ? Status() : dropped;
  }

  Result<bool> restore_table(const TableRestore& step) override {
    const std::string target = fmt::format("{}/{}?lock={:016x}", bucket_path("tables", step.bucket),
                                           percent_encode(step.table.name, false), step.lock);
    const nlohmann::json body{{"definition", step.table.definition}, {"loaded", step.loaded}};
    const std::string text = body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    return parse_response<bool>(send("PUT", target, text), [](const nlohmann::json& json) {
      return json.at("done").get<bool>();
    });
  }

  Result<ConversionState> convert(const ConversionRequest& request) override {
    std::string target =
        fmt::format("{}?step={}&lock={:016x}&part={}", bucket_path("conversions", request.bucket),
                    request.step, request.lock, request.part);
    if (!request.cursor.empty()) target += "&cursor=" + percent_encode(request.cursor, false);
    return parse_response(send("POST", target, request.changes), read_conversion);
  }

  Result<std::uint64_t> write(const RecordBatch& batch) override {
    std::string target =
        fmt::format("{}?generation={}{}{}{}", bucket_path("records", batch.bucket),
                    batch.generation, batch.repeated ? "&repeated=1" : "",
                    batch.append ? "&append=1" : "", batch.remove ? "&remove=1" : "");
    if (batch.lock != 0) target += fmt::format("&lock={:016x}", batch.lock);
    if (batch.restore_id != 0) target += fmt::format("&restore={}", batch.restore_id);
    return parse_response<std::uint64_t>(
        send("POST", target, batch.records, "application/octet-stream"),
        [](const nlohmann::json& json) { return json.at("expired").get<std::uint64_t>(); });
  }

  Result<UnwrittenKeys> write_missing(const RecordBatch& batch) override {
    const std::string target =
        fmt::format("{}?generation={}&missing=1&restore={}", bucket_path("records", batch.bucket),
                    batch.generation, batch.restore_id);
    return parse_response<UnwrittenKeys>(
        send("POST", target, batch.records, "application/octet-stream"),
        [](const nlohmann::json& json) {
          return UnwrittenKeys{json.at("expired"), json.at("existing"), json.at("duplicates")};
        });
  }

  Result<ChangePage> changes(const BucketGeneration& bucket, const std::string& since) override {
    const Result<std::string> response =
        send("GET", fmt::format("{}?generation={}&since={}", bucket_path("changes", bucket.name),
                                bucket.generation, percent_encode(since, false)));
    if (!response) return response.error();
    return decode_change_page(*response);
  }

  Status report_follower(const std::string& destination,
                         std::span<const FollowedRange> buckets) override {
    nlohmann::json body{{"destination", destination}, {"buckets", nlohmann::json::array()}};
    for (const FollowedRange& range : buckets)
      body["buckets"].push_back({{"name", range.bucket.name},
                                 {"generation", range.bucket.generation},
                                 {"earliest_us", range.earliest},
                                 {"latest_us", range.latest}});
    return status_of(send("PUT", std::string(follower_report_path),
                          body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace)));
  }

 private:
  Result<std::string> send(const char* method, const std::string& target,
                           std::string_view body = {},
                           const char* content_type = "application/json") {
    sdk::Request request{.method = method,
                         .target = target,
                         .body = std::string(body),
                         .only_reads = target.starts_with(scan_path),
                         .caller_retries = true,
                         .sends_timeout = false,
                         .timeout = cluster_request_timeout,
                         .cancelled = interrupted_};
    // An interrupted command still unlocks its buckets.
    if ((request.method == "DELETE" && target.starts_with(restores_path)) ||
        target.contains("?step=cancel"))
      request.cancelled = nullptr;
    if (target == follower_report_path && interrupted_()) {
      request.cancelled = nullptr;
      request.timeout = last_report_timeout;
    }
    const bool follows = target.starts_with("/v1/backup/changes/");
    if (follows) request.timeout = changes_request_timeout;
    if (target.starts_with("/v1/backup"))
      request.headers.emplace_back(backup_format_header, std::to_string(backup_format_max));
    if (!body.empty()) request.headers.emplace_back("Content-Type", content_type);
    Result<client::Answer> answer = sender_(request);
    if (!answer && interrupted_()) return interruption();
    if (!answer && answer.error().code == ErrorCode::corruption)  // not a damaged backup
      return Error{ErrorCode::io, answer.error().message};
    if (!answer) return answer.error();
    // A cursor that the cluster does not recognize is as lost as one that is too old.
    if (follows && answer->status == 400) return Error{ErrorCode::stale_epoch, answer->detail};
    if (!answer->ok()) return error_of(*answer);
    return std::move(answer->body);
  }

  Sender sender_;
  const std::function<bool()> interrupted_;
};

/// Spreads requests over the nodes, and waits for the user's rate limit.
class NodeSender {
 public:
  explicit NodeSender(const client::Client& client)
      : in_flight_(client.transport().nodes().size()), transport_(client.transport()) {}

  // New requests wait for those that the limit has rejected. Otherwise one worker could use up the
  // limit again and again, while the snapshot that another one reads expires.
  Result<client::Answer> send(const sdk::Request& request) {
    await_throttled();
    bool throttled = false;
    const auto attempt = [&] {
      Result<client::Answer> last = send_once(request);
      if (client::is_rate_limited(last) && !std::exchange(throttled, true)) add_throttled(1);
      return last;
    };
    Result<client::Answer> answer = client::send_within_rate_limit(attempt, request.cancelled);
    if (throttled) add_throttled(-1);
    return answer;
  }

 private:
  void await_throttled() {
    std::unique_lock lock(mutex_);
    if (throttled_ > 0) round_ended_.wait(lock, [this, round = round_] { return round_ != round; });
  }

  void add_throttled(int count) {
    const std::lock_guard lock(mutex_);
    throttled_ += count;
    if (throttled_ > 0) return;
    ++round_;
    round_ended_.notify_all();
  }

  // A node reports the generation that a drop or a creation through it has produced. Another
  // node might still report the previous one. The same holds for indexes and locks.
  Result<client::Answer> send_once(const sdk::Request& request) {
    const bool in_order = request.target.starts_with("/v1/backup/buckets/") ||
                          request.target.starts_with("/v1/backup/indexes/") ||
                          request.target.starts_with(restores_path);
    return in_order ? transport_.try_nodes(request) : try_least_busy(request);
  }

  /// Begins with the first of the nodes that have the fewest requests in flight.
  Result<client::Answer> try_least_busy(const sdk::Request& request) {
    std::unique_lock lock(mutex_);
    const auto least = std::ranges::min_element(in_flight_);
    const auto first = static_cast<std::size_t>(least - in_flight_.begin());
    ++*least;
    lock.unlock();
    Result<client::Answer> answer = transport_.try_nodes(request, first);
    lock.lock();
    --*least;
    return answer;
  }

  std::mutex mutex_;                 // guards the next three
  std::vector<unsigned> in_flight_;  // by node
  int throttled_ = 0;                // requests that wait for the rate limit
  std::uint64_t round_ = 0;          // how often that count has returned to 0
  std::condition_variable round_ended_;
  sdk::Transport transport_;
};

}  // namespace

std::unique_ptr<Cluster> make_http_cluster(const client::Client& client,
                                           std::function<bool()> interrupted,
                                           bool follows_rebuild) {
  const auto sender = std::make_shared<NodeSender>(client);
  const auto send = [sender, follows_rebuild](const sdk::Request& request) {
    if (!follows_rebuild || request.target != "/v1/backup") return sender->send(request);
    sdk::Request info = request;
    info.follows_rebuild = true;
    return sender->send(info);
  };
  return make_http_cluster(send, std::move(interrupted));
}

std::unique_ptr<Cluster> make_http_cluster(Sender sender, std::function<bool()> interrupted) {
  return std::make_unique<HttpCluster>(std::move(sender), std::move(interrupted));
}

}  // namespace ouro::backup
