#include "tests/consistency/campaign.hpp"

#include "base/check.hpp"
#include "tests/consistency/rest_client.hpp"
#include "tests/consistency/sdk_client.hpp"

#include <exception>

namespace ouro::consistency {
namespace {

using namespace std::chrono_literals;

std::unique_ptr<Workload> make_workload(const std::string& name, RestClient& client) {
  if (name == "register") return make_register_workload(client);
  if (name == "append") return make_append_workload(client);
  if (name == "bank") return make_bank_workload(client);
  if (name == "cycle") return make_cycle_workload(client);
  if (name == "watch") return make_watch_workload(client);
  if (name == "leases") return make_lease_workload(client);
  if (name == "ranges") return make_range_workload(client);
  if (name == "ttl") return make_ttl_workload(client);
  if (name == "documents") return make_document_workload(client);
  if (name == "indexes") return make_index_workload(client);
  if (name == "unique") return make_unique_workload(client);
  if (name == "jobs") return make_job_workload(client);
  if (name == "pages") return make_page_workload(client);
  if (name == "residents") return make_resident_workload(client, 400);
  // A split needs several batches for them.
  if (name == "large residents") return make_resident_workload(client, 20'000);
  if (name == "table-counters") return make_table_counter_workload(client);
  if (name == "table-indexes") return make_table_index_workload(client);
  if (name == "table-lifecycle") return make_table_lifecycle_workload(client);
  check(name == "locks" || name == "unfenced");
  return make_lock_workload(client, name == "locks");
}

}  // namespace

Campaign::Campaign(Transport& transport, CampaignOptions options)
    : options_(std::move(options)),
      client_(std::make_unique<RestClient>(transport, options_.bucket, options_.seed,
                                           options_.timeout)) {
  for (const std::string& name : options_.workloads)
    workloads_[name] = make_workload(name, *client_);
}

Campaign::~Campaign() = default;

const std::vector<std::string>& Campaign::violations() const { return client_->violations(); }

const std::map<std::string, std::size_t>& Campaign::checks() const { return client_->checks(); }

ClusterFacts& Campaign::facts() { return client_->facts(); }

RestRequest Campaign::bucket_request() const {
  const bool watch = client_->facts().created_with_watch || turned_watch_on_;
  Json properties{{"conflict", "strong"}, {"shards", options_.shards}, {"watch", watch}};
  if (options_.has_tables()) properties["type"] = "dynamodb";
  if (!options_.regions.empty()) properties["regions"] = options_.regions;
  if (!options_.home.empty()) properties["home"] = options_.home;
  return {"PUT", "/v1/buckets/" + options_.bucket, properties.dump()};
}

Task<void> Campaign::turn_watch_on() {
  turned_watch_on_ = true;
  return send_properties();
}

// An operator may change the bucket's regions meanwhile, so the request repeats the present ones.
Task<void> Campaign::send_properties() {
  RestResponse response;
  const Duration end = client_->recovery_deadline();
  do {
    if (!options_.regions.empty()) {
      response = co_await client_->send_until_answered(RestRequest("GET", bucket_request().target));
      if (!client_->has_status(response, {200})) co_return;
      const Json present = Json::parse(response.body);
      options_.regions = present.at("regions");
      if (present.value("home", Json()) != options_.home) options_.home.clear();
    }
    response = co_await client_->send(bucket_request());
    if (response.status == 200) co_return;
    co_await client_->transport().delay(200ms);
  } while ((response.outcome != Outcome::applied || !options_.regions.empty()) &&
           client_->transport().elapsed() < end);
  client_->report("the bucket's properties were not set: " + response.body);
}

Task<void> Campaign::double_shards() {
  grows_ = true;
  options_.shards *= 2;
  return send_properties();
}

Task<void> Campaign::grow(unsigned doublings, Duration time) {
  for (unsigned done = 0; done < doublings; ++done) {
    const auto share = static_cast<std::uint64_t>(time.count()) / doublings;
    co_await client_->transport().delay(Duration(client_->random().below(share)));
    co_await double_shards();
  }
}

Task<void> Campaign::finish_growth() {
  if (!grows_) co_return;
  co_await send_properties();  // a delayed request may have lowered the minimum again
  RestResponse response;
  bool grown = false;
  const Duration end = client_->recovery_deadline();
  while (!grown && client_->transport().elapsed() < end) {
    co_await client_->transport().delay(200ms);
    response = co_await client_->send_until_answered(client_->request("GET", "shards", ""));
    if (!client_->has_status(response, {200})) co_return;
    const Json status = Json::parse(response.body);
    grown = status.at("shards").size() == options_.shards && !status.contains("growth");
  }
  client_->expect(grown, "a bucket reaches its shard count", response.body);
}

Task<void> Campaign::prepare() {
  RestRequest create = bucket_request();
  create.timeout = 1min;
  RestResponse created = co_await client_->send_until_answered(create);
  // Nodes that have just started may not have heard from each other.
  for (int attempt = 0; attempt < 20 && created.status == 409; ++attempt) {
    co_await client_->transport().delay(500ms);
    created = co_await client_->send_until_answered(create);
  }
  if (!client_->has_status(created, {200, 201})) co_return;
  for (const auto& [name, workload] : workloads_) co_await workload->prepare();
}

Task<void> Campaign::run(Duration time) {
  const Transport& transport = client_->transport();
  return run_while(
      [&transport, end = transport.elapsed() + time] { return transport.elapsed() < end; });
}

Task<void> Campaign::run_while(std::function<bool()> goes_on) {
  const auto executor = co_await asio::this_coro::executor;
  const auto ended = [this](const std::exception_ptr& escaped) {
    check(escaped == nullptr);
    --running_;
  };
  for (const auto& [name, workload] : workloads_)
    for (unsigned client = 0; client < options_.clients; ++client) {
      ++running_;
      asio::co_spawn(executor, run_client(name, client, goes_on), ended);
    }
  while (running_ > 0) co_await client_->transport().delay(100ms);
}

Task<void> Campaign::run_client(std::string name, unsigned client, std::function<bool()> goes_on) {
  Transport& transport = client_->transport();
  const auto think_time = static_cast<std::uint64_t>(options_.think_time.count());
  while (goes_on()) {
    try {
      ++steps_[name].attempted;
      const bool acknowledged = co_await workloads_.at(name)->step(client);
      if (acknowledged) ++steps_[name].acknowledged;
    } catch (const std::exception& error) {
      client_->report(name + ": a malformed response: " + error.what());
    }
    co_await transport.delay(Duration(client_->random().below(think_time)));
  }
}

Task<void> Campaign::recover() {
  RestRequest request =
      client_->request("POST", "shards", "/recover", R"({"accept_data_loss":true})");
  const RestResponse response = co_await client_->send_until_answered(std::move(request));
  // 422: every shard has its majority.
  if (client_->has_status(response, {200, 422}) && response.status == 200) client_->note_recovery();
}

Task<void> Campaign::verify() {
  for (const auto& [name, workload] : workloads_) co_await workload->settle();
  for (const auto& [name, workload] : workloads_) co_await workload->verify();
}

}  // namespace ouro::consistency
