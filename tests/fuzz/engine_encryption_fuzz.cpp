// Key files and encrypted files from a damaged disk: they are rejected or read, whatever they hold,
// and no byte of a damaged file is returned that was not written.
#include "base/check.hpp"
#include "engine/encryption/key_usage.hpp"
#include "sim/file_system.hpp"
#include "tests/engine/test_keys.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace {

using namespace ouro;
using namespace ouro::engine;

void parse_key_file(std::string_view text) {
  const Result<Keyring> keyring = Keyring::parse(text);
  if (!keyring) return;
  for (const MasterKey& key : keyring->keys())
    ouro::check(Keyring::parse(key_file_entry(key.secret))->active_id() == key.id);
}

// The corpus is encrypted with key 'a', and its plaintext consists of the letter 'p'.
void read_encrypted(std::string_view bytes) {
  static const std::shared_ptr<const Keyring> keyring = test_keyring("a");
  const std::string path = "db/0000000000000001.sst";
  sim::FileSystem disk;
  ouro::check(disk.create_directory("db") && disk.create(path));
  disk.overwrite(path, std::string(bytes));
  SeededRandom random(1);
  EncryptedFileSystem files(disk, keyring, random);
  const auto listed = list_stored_files(disk, "db");
  const auto content = files.read_file(path);
  if (!content) return;
  ouro::check(listed.has_value() && content->size() <= bytes.size());
  if (listed->empty() || listed->front().key != no_master_key)
    ouro::check(
        std::ranges::all_of(*content, [](char c) { return c == 'p' || c == '\0' || c == '\xff'; }));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  parse_key_file(bytes);
  read_encrypted(bytes);
  return 0;
}
