#include "tests/node/bystander.hpp"

#include "runtime/coroutine.hpp"
#include "runtime/url.hpp"
#include "tests/consistency/rest_client.hpp"
#include "tests/node/quorum_probes.hpp"

#include <chrono>
#include <utility>

namespace ouro::node {
namespace {

using namespace std::chrono_literals;

/// Large enough for a value file.
constexpr std::size_t note_bytes = 1200;

std::string note_target(const std::string& key) {
  return "/v1/kv/notes/" + key + "?consistency=strict";
}

consistency::RestRequest notes_since(const std::string& cursor) {
  return {"GET", "/v1/watch/notes?feed=longpoll&values=1&timeout=1000&since=" +
                     percent_encode(cursor, false)};
}

consistency::CampaignOptions light_campaign(const char* workload, std::uint64_t seed) {
  return {
      .bucket = workload, .workloads = {workload}, .clients = 2, .think_time = 1s, .seed = seed};
}

}  // namespace

std::string random_letters(Random& random, std::size_t size) {
  std::string text(size, 'a');
  for (char& letter : text) letter = static_cast<char>('a' + random.below(26));
  return text;
}

Bystander::Bystander(SimCluster& cluster, std::uint64_t seed, CheckLog& log)
    : transport_(cluster),
      random_(seed),
      log_(log),
      watched_(transport_, light_campaign("watch", random_.next())),
      tables_(transport_, light_campaign("table-counters", random_.next())) {}

void Bystander::start() {
  for (consistency::Campaign* const campaign : {&watched_, &tables_}) {
    campaign->facts().keeps_all_history = true;
    transport_.complete(campaign->prepare());
    clients_.push_back(transport_.start(campaign->run_while([this] { return !stopping_; })));
  }
  transport_.complete(create_notes());
  clients_.push_back(transport_.start(probe()));
}

void Bystander::finish() {
  stopping_ = true;
  for (const SimTransport::Running& client : clients_) transport_.await(client);
  transport_.complete(verify_notes());
  for (consistency::Campaign* const campaign : {&watched_, &tables_}) {
    transport_.complete(campaign->verify());
    const std::vector<std::string>& violations = campaign->violations();
    log_.expect(violations.empty(), "a strong bystander keeps its data and history",
                violations.empty() ? "" : violations.front());
  }
}

// Tries the nodes in turn, as the client libraries do.
Task<consistency::RestResponse> Bystander::call(consistency::RestRequest request) {
  const Duration end = transport_.elapsed() + fault_settling_time + probe_time_max;
  request.timeout = 2s;
  consistency::RestResponse response;
  for (std::uint64_t node = random_.next(); transport_.elapsed() < end; ++node) {
    response = co_await transport_.send(node, request);
    if (response.status != 0 && response.status < 500) break;
    co_await transport_.delay(100ms);
  }
  log_.expect(response.status / 100 == 2, "a bystander's request succeeds in time",
              request.method + " " + request.target + ": " + response.body);
  co_return response;
}

Task<void> Bystander::create_notes() {
  const consistency::RestRequest create("PUT", "/v1/buckets/notes",
                                        R"({"conflict":"lww","history":86400})");
  co_await call(create);
  co_await transport_.delay(1s);  // until all nodes know the bucket
  const consistency::RestResponse opened = co_await call(notes_since("now"));
  first_cursor_ = consistency::Json::parse(opened.body).at("cursor").get<std::string>();
}

Task<void> Bystander::probe() {
  for (std::uint64_t number = 0; !stopping_; ++number) {
    const std::string key = std::to_string(number);
    const consistency::RestRequest note("PUT", note_target(key),
                                        random_letters(random_, note_bytes));
    const consistency::RestResponse written = co_await call(note);
    if (written.status / 100 == 2) notes_[key] = note.body;
    co_await read_note(std::to_string(random_.below(number + 1)));
    const consistency::RestRequest strong("PUT", "/v1/kv/watch/probe/" + key, "x");
    co_await call(strong);
    co_await transport_.delay(400ms);
  }
}

Task<void> Bystander::read_note(std::string key) {
  if (!notes_.contains(key)) co_return;
  const consistency::RestRequest get("GET", note_target(key));
  const consistency::RestResponse read = co_await call(get);
  if (read.status == 200)
    log_.expect(read.body == notes_.at(key), "an eventual bystander keeps its data", key);
}

Task<void> Bystander::verify_notes() {
  for (const auto& note : notes_) co_await read_note(note.first);
  std::map<std::string, std::string> missing = notes_;
  std::string cursor = first_cursor_;
  const Duration end = transport_.elapsed() + 30s;
  while (!missing.empty() && transport_.elapsed() < end) {
    const consistency::RestResponse response = co_await call(notes_since(cursor));
    if (response.status != 200) break;
    const consistency::Json page = consistency::Json::parse(response.body);
    for (const consistency::Json& event : page.at("events")) {
      const auto note = missing.find(event.at("key").get<std::string>());
      if (note != missing.end() && note->second == event.value("value", "")) missing.erase(note);
    }
    cursor = page.at("cursor").get<std::string>();
  }
  log_.expect(
      missing.empty() && !notes_.empty(), "an eventual bystander keeps its history",
      std::to_string(missing.size()) + " of " + std::to_string(notes_.size()) + " are lost");
}

}  // namespace ouro::node
