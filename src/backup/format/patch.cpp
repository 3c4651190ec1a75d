#include "backup/format/patch.hpp"

#include "backup/format/envelope.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"
#include "runtime/backup_records.hpp"

#include <algorithm>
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

/// The encoded records by key.
std::unordered_map<std::string_view, std::string_view> index_records(std::string_view records) {
  std::unordered_map<std::string_view, std::string_view> index;
  for (RecordIterator each(records); each.next();) index.emplace(each.record().key, each.encoded());
  return index;
}

bool is_same_within(const RecordValue& a, const RecordValue& b, std::uint64_t tolerance) {
  return (a.expires == 0) == (b.expires == 0) &&
         std::max(a.expires, b.expires) - std::min(a.expires, b.expires) <= tolerance &&
         a.content_type == b.content_type && a.meta == b.meta && a.bytes == b.bytes;
}

}  // namespace

std::string make_patch(std::string_view earlier, std::string_view records) {
  const auto known = index_records(earlier);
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

std::string keep_earlier_expiries(std::string_view earlier, std::string_view records,
                                  std::uint64_t tolerance) {
  const auto known = index_records(earlier);
  const auto is_same = [tolerance](const RecordValue& a, const RecordValue& b) {
    return is_same_within(a, b, tolerance);
  };
  std::string kept;
  kept.reserve(records.size());
  for (RecordIterator each(records); each.next();) {
    const auto found = known.find(each.record().key);
    RecordIterator old(found != known.end() ? found->second : std::string_view());
    const bool unchanged =
        old.next() && std::ranges::equal(old.record().values, each.record().values, is_same);
    kept += unchanged ? old.encoded() : each.encoded();
  }
  return kept;
}

}  // namespace ouro::backup
