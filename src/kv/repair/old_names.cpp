#include "kv/repair/old_names.hpp"

#include "kv/storage/bucket_places.hpp"
#include "kv/storage/sweep_mark.hpp"
#include "kv/wire/wire_parts.hpp"

namespace ouro::kv {

using namespace wire_parts;

namespace {

constexpr std::uint64_t names_max = 4096;
constexpr std::size_t name_size_max = 256;

}  // namespace

void fields(auto& io, OldNamesOrder& v) {
  io(fixed_width(v.epoch), fixed_width(v.generation),
     sequence_of(v.names, names_max, at_most(name_size_max)));
}
void fields(auto& io, OldNames& v) {
  io(v.swept, sequence_of(v.used, names_max, at_most(name_size_max)));
}

constinit const Rpc<OldNamesOrder, OldNames> OldNamesOrder::rpc{
    canonical_codec<OldNamesKind::ask>, canonical_codec<OldNamesKind::answer>, IfMalformed::refuse};

Result<OldNames> look_for(engine::Db& db, const OldNamesOrder& order) {
  OldNames names;
  const Result<std::uint64_t> swept = swept_up_to(db);
  if (!swept) return swept.error();
  const Result<bool> indexed = is_indexed(db);
  if (!indexed) return indexed.error();
  names.swept = *indexed && *swept >= order.generation;
  for (const std::string& name : order.names) {
    const Result<bool> used = has_places(db, name);
    if (!used) return used.error();
    if (*used) names.used.push_back(name);
  }
  return names;
}

}  // namespace ouro::kv
