#include "tests/strong/fake_bucket.hpp"

#include "strong/model/encoding.hpp"

#include <utility>

namespace ouro::strong::fake {

FakeBucket::FakeBucket(unsigned shards, bool watch, Surroundings surroundings)
    : around(std::move(surroundings)),
      layout_{"b", "", 7, shards},
      faults_(shards),
      leaders_(shards),
      deposed_(shards) {
  properties.watch = watch;
  around.bucket.phase = cluster::StrongPhase::active;
  around.bucket.shards.resize(shards);
  for (unsigned shard = 0; shard < shards; ++shard) replace(shard, {});
  settle();
}

std::string FakeBucket::key_in(unsigned shard, unsigned index) const {
  const std::string stem = "key-" + std::to_string(index) + "-";
  for (unsigned suffix = 0;; ++suffix)
    if (std::string key = stem + std::to_string(suffix); layout_.shard_of(key) == shard) return key;
}

std::size_t FakeBucket::count(unsigned shard, RowKind kind) const {
  std::size_t rows = 0;
  for (const auto& [key, value] : leaders_[shard]->applied_rows())
    if (key.front() == static_cast<char>(kind)) ++rows;
  return rows;
}

bool FakeBucket::quiescent() const {
  for (unsigned shard = 0; shard < leaders_.size(); ++shard)
    if (count(shard, RowKind::hold) + count(shard, RowKind::decision) > 0) return false;
  return true;
}

void FakeBucket::grow() {
  const unsigned count = 2 * around.bucket.count();
  around.bucket.shards.resize(count);
  ++around.bucket.doublings;
  faults_.resize(count);
  leaders_.resize(count);
  deposed_.resize(count);
  for (unsigned child = count / 2; child < count; ++child)
    around.bucket.shards[child].incoming = true;
  for (unsigned child = count / 2; child < count; ++child) replace(child, {});
}

bool FakeBucket::grown() {
  for (int ticks = 0; ticks < 1200 && around.bucket.is_growing(); ++ticks)
    advance(std::chrono::milliseconds(50));
  return !around.bucket.is_growing();
}

Awaited FakeBucket::run(const Txn& txn) {
  Awaited awaited = start(txn);
  for (int ticks = 0; ticks < 100 && state_of(awaited) == "no_leader"; ++ticks) {
    advance(std::chrono::milliseconds(50));
    awaited = start(txn);
  }
  return awaited;
}

Awaited FakeBucket::post(unsigned shard, const ShardRequest& request, Duration timeout) {
  auto awaited = std::make_shared<std::optional<ShardResponse>>();
  open(nullptr, shard, encode_shard_request(request, layout_.splits), around.now + timeout,
       [this, awaited](const Result<SharedBytes>& result) {
         *awaited = decode_shard_response(result);
         if (has_moved(**awaited)) layout_.learn(std::get<Failure>(**awaited).moved);
       });
  return awaited;
}

Awaited FakeBucket::post(Txn txn) {
  const unsigned home = home_of(txn, layout_);
  return post(home, TxnCall{std::move(txn)});
}

Awaited FakeBucket::start(unsigned shard, const ShardRequest& request) {
  Awaited awaited = post(shard, request);
  settle();
  return awaited;
}

Awaited FakeBucket::start(Txn txn) {
  Awaited awaited = post(std::move(txn));
  settle();
  return awaited;
}

Awaited FakeBucket::start_at_deposed(unsigned shard, const ShardRequest& request) {
  Awaited awaited = post(shard, request);
  network_.back().exchange->to_deposed = true;
  settle();
  return awaited;
}

std::string FakeBucket::read(const std::string& key) {
  const Awaited awaited = start(txn_of({get_op(key)}));
  if (state_of(awaited) != "ok") return state_of(awaited);
  const OperationResult result = got<TxnResult>(awaited).results.at(0);
  return result.existed ? bytes_of(result) : "absent";
}

bool FakeBucket::step(Random* random) {
  std::vector<std::function<void()>> steps;
  for (const std::vector<FakeTerm*>* terms : {&leaders_, &deposed_})
    for (FakeTerm* term : *terms)
      if (term != nullptr) term->add_steps(steps);
  for (std::size_t index = 0; index < network_.size(); ++index)
    if (network_[index].response || !delays || !delays(network_[index].exchange->sent))
      steps.emplace_back([this, index] { deliver(index); });
  if (steps.empty()) return false;
  steps[random != nullptr ? random->below(steps.size()) : 0]();
  return true;
}

void FakeBucket::settle() {
  while (step()) {
  }
}

void FakeBucket::tick() {
  around.now += std::chrono::milliseconds(50);
  for (const std::vector<FakeTerm*>* terms : {&leaders_, &deposed_})
    for (FakeTerm* term : *terms)
      if (term != nullptr) term->tick();
  for (unsigned shard = 0; shard < leaders_.size(); ++shard) {
    const unsigned depth = around.bucket.depth(shard);
    if (leaders_[shard]->reported_depth > depth)
      around.bucket.shards.at(cluster::child_shard(shard, depth)).incoming = false;
  }
  layout_.splits.merge(splits_of(around.bucket));
  std::erase_if(open_, [](const auto& exchange) { return !exchange->done; });
  const std::vector<std::shared_ptr<Exchange>> waiting = open_;  // callbacks open more
  for (const auto& exchange : waiting)
    if (exchange->deadline <= around.now) finish(*exchange, Error{ErrorCode::timeout, "timed out"});
}

void FakeBucket::advance(Duration time) {
  settle();
  for (const Instant until = around.now + time; around.now < until;) {
    tick();
    settle();
  }
}

void FakeBucket::depose(unsigned shard, std::size_t survivors) {
  replace(shard, leaders_[shard]->depose(survivors), true);
}

void FakeBucket::stop_deposed(unsigned shard) {
  if (FakeTerm* const term = std::exchange(deposed_[shard], nullptr)) term->stop();
}

void FakeBucket::change_leader(unsigned shard, std::size_t survivors) {
  depose(shard, survivors);
  stop_deposed(shard);
}

void FakeBucket::restart(unsigned shard, Duration downtime) {
  skip(downtime);
  replace(shard, leaders_[shard]->depose(0));
  stop_deposed(shard);
}

void FakeBucket::replace(unsigned shard, RowMap rows, bool followed) {
  const Duration since_write = followed ? leaders_[shard]->since_write() : Duration();
  const Duration served = followed ? leaders_[shard]->served_since_write() : Duration();
  stop_deposed(shard);
  deposed_[shard] = leaders_[shard];
  if (deposed_[shard] != nullptr) deposed_[shard]->depose(0);
  const TermFacts facts{
      layout_.bucket,    1,    shard,          layout_.first_shards, layout_.hash_seed,
      terms_.size() + 1, era_, recovered_era_, around.boot,          since_write};
  const auto send = [this](const FakeTerm& from, unsigned to, SharedBytes bytes, Instant deadline,
                           Respond done) {
    open(&from, to, std::move(bytes), deadline, std::move(done));
  };
  terms_.push_back(std::make_unique<FakeTerm>(
      FakeTerm::Parts{facts, properties, around, served, faults_[shard], send}, std::move(rows)));
  leaders_[shard] = terms_.back().get();
}

void FakeBucket::recover(std::optional<unsigned> lost) {
  std::map<unsigned, RowMap> survivors;
  if (lost) survivors.try_emplace(*lost);
  recover_from(survivors);
}

void FakeBucket::recover_from(const std::map<unsigned, RowMap>& survivors) {
  layout_.splits = splits_of(around.bucket);
  recovered_era_ = ++era_;
  for (unsigned shard = 0; shard < leaders_.size(); ++shard) {
    replace(shard, survivors.contains(shard) ? survivors.at(shard) : leaders_[shard]->depose(0));
    stop_deposed(shard);
  }
}

void FakeBucket::lose(Random& random) {
  if (network_.empty()) return;
  InFlight& message = network_[random.below(network_.size())];
  message.response.emplace(Error{ErrorCode::connection_lost, "the connection broke"});
}

void FakeBucket::open(const FakeTerm* from, unsigned shard, SharedBytes bytes, Instant deadline,
                      Respond done) {
  Sent sent{shard, decode_shard_request(bytes).value()};
  if (from != nullptr) history.push_back(sent);
  open_.push_back(std::make_shared<Exchange>(
      Exchange{std::move(sent), std::move(bytes), deadline, from, std::move(done)}));
  network_.push_back({open_.back(), std::nullopt});
}

void FakeBucket::deliver(std::size_t index) {
  InFlight message = std::move(network_[index]);
  network_.erase(network_.begin() + static_cast<std::ptrdiff_t>(index));
  const std::shared_ptr<Exchange> exchange = message.exchange;
  if (message.response) return finish(*exchange, std::move(*message.response));
  const unsigned shard = exchange->sent.shard;
  FakeTerm* const to =
      std::exchange(exchange->to_deposed, false) ? deposed_[shard] : leaders_[shard];
  to->machine()->serve(exchange->bytes, exchange->deadline,
                       [this, exchange](Result<SharedBytes> response) {
                         // Like the router, it sends again what was certainly not applied.
                         if (!response && response.error().code == ErrorCode::not_leader)
                           return network_.push_back({exchange, std::nullopt});
                         network_.push_back({exchange, std::move(response)});
                       });
}

void FakeBucket::finish(Exchange& exchange, Result<SharedBytes> response) {
  Respond done = std::move(exchange.done);
  exchange.done = Respond();
  if (done && (exchange.from == nullptr || exchange.from->machine() != nullptr))
    done(std::move(response));
}

std::string state_of(const Awaited& awaited) {
  if (!*awaited) return "waiting";
  const auto* const failure = std::get_if<Failure>(&**awaited);
  if (failure == nullptr) return "ok";
  return failure->indeterminate ? "indeterminate" : std::string(name(failure->code));
}

Operation get_op(std::string key) { return {Operation::Kind::get, std::move(key)}; }

Operation put_op(std::string key, std::string value) {
  return {Operation::Kind::put, std::move(key), SharedBytes(std::move(value))};
}

Operation add_op(std::string key, std::int64_t by) {
  return {.kind = Operation::Kind::add, .key = std::move(key), .by = by};
}

Operation remove_op(std::string key) { return {Operation::Kind::remove, std::move(key)}; }

Txn txn_of(std::vector<Operation> operations) { return {.then = std::move(operations)}; }

std::string bytes_of(const OperationResult& result) {
  return std::string(result.value.bytes.view());
}

}  // namespace ouro::strong::fake
