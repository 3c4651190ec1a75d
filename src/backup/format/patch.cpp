#include "backup/format/patch.hpp"

#include "backup/format/envelope.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "runtime/backup_records.hpp"

#include <unordered_map>
#include <utility>

namespace ouro::backup {
namespace {

/// Skips and then copies bytes of the earlier records, and then inserts new ones.
struct PatchStep {
  std::size_t skip = 0;
  std::size_t copy = 0;
  std::string insert{};
};

void put_step(std::string& patch, const PatchStep& step) {
  put_varint(patch, step.skip);
  put_varint(patch, step.copy);
  put_sized(patch, step.insert);
}

}  // namespace

std::string make_patch(std::string_view earlier, std::string_view records) {
  std::unordered_map<std::string_view, std::string_view> known;  // encoded records by key
  for (RecordIterator each(earlier); each.next();) known.emplace(each.record().key, each.encoded());
  std::string patch;
  put_fixed(patch, hash64(records));
  PatchStep step;
  std::size_t position = 0;  // in `earlier`, after `step`
  for (RecordIterator each(records); each.next();) {
    const auto found = known.find(each.record().key);
    const bool unchanged = found != known.end() && found->second == each.encoded();
    const auto at = unchanged ? static_cast<std::size_t>(found->second.data() - earlier.data()) : 0;
    if (!unchanged || at < position) {
      step.insert += each.encoded();
      continue;
    }
    if (at > position || !step.insert.empty())
      put_step(patch, std::exchange(step, {at - position}));
    step.copy += each.encoded().size();
    position = at + each.encoded().size();
  }
  put_step(patch, step);
  return patch;
}

Result<std::string> apply_patch(std::string_view earlier, std::string_view patch) {
  Reader reader(patch);
  const auto expected = reader.fixed<std::uint64_t>();
  std::string records;
  records.reserve(earlier.size());
  while (reader.ok() && !reader.rest().empty() && records.size() <= chunk_size_max) {
    earlier.remove_prefix(reader.varint_up_to(earlier.size()));
    const std::string_view copied = earlier.substr(0, reader.varint_up_to(earlier.size()));
    earlier.remove_prefix(copied.size());
    records.append(copied).append(reader.sized());
  }
  if (!reader.finished() || records.size() > chunk_size_max || hash64(records) != expected)
    return Error{ErrorCode::corruption, "it is not a patch for the records before it"};
  return records;
}

}  // namespace ouro::backup
