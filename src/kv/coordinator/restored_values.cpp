#include "kv/coordinator/restored_values.hpp"

#include "kv/model/failure.hpp"
#include "runtime/backup_records.hpp"

#include <cstdint>
#include <limits>

namespace ouro::kv {

Outcome<std::vector<Sibling>> restored_values(const SharedBytes& record) {
  // An object record uses the top bit of the expiry as a flag.
  constexpr std::uint64_t expiry_max = std::numeric_limits<std::int64_t>::max();
  RecordIterator records(record.view());
  if (!records.next() || records.encoded().size() != record.size())
    return invalid_request("the restored values are not one backup record");
  const std::vector<RecordValue>& values = records.record().values;
  std::vector<Sibling> siblings;
  siblings.reserve(values.size());
  for (auto value = values.rbegin(); value != values.rend(); ++value) {
    if (value->bytes.size() > value_size_max || value->meta.size() > meta_size_max ||
        value->content_type.size() > content_type_size_max || value->expires > expiry_max)
      return invalid_request("a restored value exceeds the limits of values");
    Sibling& sibling = siblings.emplace_back();
    sibling.content_type = value->content_type;
    sibling.meta = value->meta;
    sibling.expires = value->expires;
    if (!value->bytes.empty())
      sibling.value =
          record.part(static_cast<std::size_t>(value->bytes.data() - record.view().data()),
                      value->bytes.size());
  }
  return siblings;
}

}  // namespace ouro::kv
