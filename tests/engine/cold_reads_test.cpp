// How often lookups and scans wait for a disk that serves any number of reads at once.
#include "tests/engine/hooked_file_system.hpp"
#include "tests/engine/value_fixture.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace ouro::engine::cold_reads_test {
namespace {

/// Every read takes one unit of `now`.
class ColdFile final : public RandomFile {
 public:
  ColdFile(std::unique_ptr<RandomFile> file, unsigned& now) : file_(std::move(file)), now_(now) {}

  Status read(std::uint64_t offset, std::span<char> into, ReadMode mode) const override {
    if (mode == ReadMode::cached) return Error{ErrorCode::would_block, "not in memory"};
    now_ = std::max(now_, start(offset, into.size()));
    return file_->read(offset, into, mode);
  }
  void read_ahead(std::uint64_t offset, std::uint64_t size) const override { start(offset, size); }
  std::uint64_t size() const override { return file_->size(); }

 private:
  /// Returns when the bytes will have arrived.
  unsigned start(std::uint64_t offset, std::uint64_t size) const {
    constexpr std::uint64_t page_size = 4096;
    unsigned last = 0;
    for (std::uint64_t page = offset / page_size; page * page_size < offset + size; ++page)
      last = std::max(last, arrivals_.try_emplace(page, now_ + 1).first->second);
    return last;
  }

  std::unique_ptr<RandomFile> file_;
  unsigned& now_;
  mutable std::map<std::uint64_t, unsigned> arrivals_;  // by page
};

struct ColdDb {
  static Options options() {
    Options large = value_options();
    large.block_bytes = Options().block_bytes;
    large.memtable_bytes = 256 << 10;
    return large;
  }
  ColdDb() {
    stored.fill(256, 4000);
    stored.db.close();
    files.wrap_opened([this](std::unique_ptr<RandomFile> file) {
      return std::make_unique<ColdFile>(std::move(file), now);
    });
    REQUIRE(db.open());
    opened = now;
  }
  unsigned waits() const { return now - opened; }

  ValueFixture stored{options(), false};
  unsigned now = 0, opened = 0;
  HookedFileSystem files{stored.files};
  TestDb db{files, options()};
};

TEST_CASE("a group of lookups waits for the disk once for each stage") {
  ColdDb t;
  std::vector<std::string> keys;
  std::vector<Lookup> lookups;
  keys.reserve(32);
  for (std::uint64_t number = 0; number < 256; number += 8)
    lookups.push_back({0, keys.emplace_back(ValueFixture::key(number)), {}});
  lookups[0].body = no_bytes;
  REQUIRE(t.db->get(lookups));
  CHECK(t.waits() <= 4);
  CHECK(lookups[0].value.value_or(SharedBytes()).view() == t.stored.head(0));
  for (std::size_t i = 1; i < keys.size(); ++i)
    CHECK(lookups[i].value.value_or(SharedBytes()).view() == t.stored.model.at(keys[i]));
}

TEST_CASE("a scan reads the values of a block together") {
  ColdDb t;
  CHECK(t.db.content(0) == t.stored.model);
  CHECK(t.waits() <= 32);
}

}  // namespace
}  // namespace ouro::engine::cold_reads_test
