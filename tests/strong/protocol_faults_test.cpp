// Two-phase commit with a change of leader at every step, and random schedules with faults.
#include "tests/strong/fake_bucket.hpp"
#include "tests/support/catch.hpp"
#include "tests/support/seeds.hpp"

#include <algorithm>

namespace ouro::strong::protocol_faults_test {

using namespace fake;
using namespace std::chrono_literals;

/// False if the commit has fewer steps.
bool commit_with_change_at(unsigned steps, unsigned variant) {
  const unsigned shard = variant % 3;
  const std::size_t survivors = variant / 3 % 2;
  const bool lingers = variant / 6 % 2 == 1;
  FakeBucket bucket(4);
  Txn txn;
  for (unsigned each = 0; each < 3; ++each) txn.then.push_back(add_op(bucket.key_in(each), 1));
  txn.idempotency_key = "once";
  const Awaited first = bucket.post(txn);
  for (unsigned step = 0; step < steps; ++step)
    if (!bucket.step()) return false;
  bucket.depose(shard, survivors);
  if (lingers) bucket.advance(1200ms);
  bucket.stop_deposed(shard);
  bucket.advance(2500ms);

  CHECK(bucket.quiescent());
  const std::string value = bucket.read(bucket.key_in(0));
  for (const Operation& operation : txn.then) CHECK(bucket.read(operation.key) == value);
  if (state_of(first) != "indeterminate") {
    CHECK(state_of(first) == "ok");
    CHECK(value == "1");
  }
  CHECK(state_of(bucket.start(txn)) == "ok");
  for (const Operation& operation : txn.then) CHECK(bucket.read(operation.key) == "1");
  return true;
}

TEST_CASE("a commit is atomic and happens once, whichever leader changes at whichever step") {
  for (unsigned variant = 0; variant < 12; ++variant) {
    unsigned steps = 0;
    for (;; ++steps) {
      CAPTURE(variant, steps);
      if (!commit_with_change_at(steps, variant)) break;
    }
    CHECK(steps > 15);
  }
}

/// Transfers between accounts, each of which also counts itself, and reads of all accounts.
class Bank {
 public:
  explicit Bank(std::uint64_t seed) : random_(seed) {
    for (unsigned account = 0; account < 5; ++account)
      accounts_.push_back(bucket_.key_in(account % 4, account));
    bucket_.faults(static_cast<unsigned>(random_.below(4))).cold = true;
  }

  void run(bool faults) {
    for (int step = 0; step < 2500; ++step) {
      if (random_.one_in(50)) transfer();
      if (random_.one_in(120)) audit();
      if (step % 800 == 400)
        cuts_.push_back(bucket_.post(0, CutCall{{}, bucket_.layout().all(), false, true}));
      if (faults) disturb();
      bucket_.step(&random_);
    }
    for (unsigned shard = 0; shard < 4; ++shard) bucket_.stop_deposed(shard);
    if (faults) bucket_.advance(20s);
    bucket_.settle();
  }

  void verify(bool faults) {
    CHECK(bucket_.quiescent());
    std::size_t succeeded = 0;
    for (const Transfer& each : transfers_) {
      const std::string state = state_of(each.first);
      if (!faults) CHECK(state == "ok");
      if (state == "ok") ++succeeded;
      if (state != "indeterminate")
        CHECK(bucket_.read(each.marker) == (state == "ok" ? "1" : "absent"));
      if (each.txn.idempotency_key.empty()) continue;
      CHECK(state_of(bucket_.start(each.txn)) == "ok");
      CHECK(bucket_.read(each.marker) == "1");
    }
    CHECK(succeeded > 0);
    for (const Awaited& cut : cuts_)
      if (!faults || state_of(cut) == "ok") verify_cut(got<Cut>(cut), faults);
    audit();
    bucket_.settle();
    CHECK(state_of(audits_.back()) == "ok");
    for (const Awaited& each : audits_) {
      if (state_of(each) != "ok") continue;
      long total = 0;
      for (const OperationResult& result : got<TxnResult>(each).results)
        if (result.existed) total += std::stol(bytes_of(result));
      CHECK(total == 0);
    }
  }

 private:
  struct Transfer {
    Txn txn;
    std::string marker;
    Awaited first;
  };

  unsigned any_shard() { return static_cast<unsigned>(random_.below(4)); }

  void transfer() {
    const auto number = static_cast<unsigned>(100 + transfers_.size());
    const std::string marker = bucket_.key_in(any_shard(), number);
    Txn txn = txn_of({add_op(accounts_[random_.below(5)], -3), add_op(marker, 1),
                      add_op(accounts_[random_.below(5)], 3)});
    if (random_.one_in(2)) txn.idempotency_key = marker;
    transfers_.push_back({txn, marker, bucket_.post(txn)});
  }

  void audit() {
    Txn txn;
    for (const std::string& account : accounts_) txn.then.push_back(get_op(account));
    audits_.push_back(bucket_.post(txn));
  }

  void verify_cut(const Cut& cut, bool faults) {
    long total = 0;
    for (unsigned shard = 0; shard < 4; ++shard) {
      if (!faults) bucket_.change_leader(shard);
      const Awaited page =
          bucket_.start(shard, PageCall{{}, 1000, 1 << 20, true, cut.pins.at(shard)});
      // Faults can make a cut fall back to pins that are not logged.
      if (faults && state_of(page) == "cursor_too_old") return;
      for (const Listed& item : got<Page>(page).items)
        if (std::ranges::count(accounts_, item.key) > 0)
          total += std::stol(std::string(item.value.bytes.view()));
    }
    CHECK(total == 0);
  }

  void disturb() {
    if (random_.one_in(12)) bucket_.tick();
    if (random_.one_in(250)) {
      const unsigned shard = any_shard();
      bucket_.depose(shard, random_.below(3));
    }
    if (random_.one_in(60)) bucket_.stop_deposed(any_shard());
    if (random_.one_in(150)) bucket_.lose(random_);
    if (random_.one_in(150) && !bucket_.history.empty()) {
      const FakeBucket::Sent copy = bucket_.history[random_.below(bucket_.history.size())];
      bucket_.post(copy.shard, copy.request);
    }
  }

  SeededRandom random_;
  FakeBucket bucket_{4};
  std::vector<std::string> accounts_;
  std::vector<Transfer> transfers_;
  std::vector<Awaited> audits_;
  std::vector<Awaited> cuts_;
};

TEST_CASE("rival transactions all finish without a timeout", "[ascending][whole_request]") {
  for (const std::uint64_t seed : Seeds(20)) {
    CAPTURE(seed);
    Bank bank(seed);
    bank.run(false);
    bank.verify(false);
  }
}

TEST_CASE("transfers stay atomic and honest under leader changes and lost or repeated messages") {
  for (const std::uint64_t seed : Seeds(20)) {
    CAPTURE(seed);
    Bank bank(seed);
    bank.run(true);
    bank.verify(true);
  }
}

}  // namespace ouro::strong::protocol_faults_test
