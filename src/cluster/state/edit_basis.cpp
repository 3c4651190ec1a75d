#include "cluster/state/edit_basis.hpp"

#include "base/feature.hpp"
#include "base/hash.hpp"
#include "cluster/state/access_fields.hpp"
#include "cluster/state/shared_fields.hpp"

#include <string>
#include <variant>

namespace ouro::cluster {
namespace {

std::uint64_t basis_from(const State& state, std::string_view bytes) {
  return supports(state.feature_level, Feature::property_patches) ? hash64(bytes) | 1 : 0;
}

std::uint64_t present_basis(const State& state, const CommandBody& command) {
  if (const auto* const set = std::get_if<SetBucket>(&command))
    return bucket_basis(state, set->name);
  if (const auto* const create = std::get_if<CreateStrong>(&command))
    return bucket_basis(state, create->name);
  if (std::holds_alternative<SetDefaults>(command)) return defaults_basis(state);
  return users_basis(state, std::get<ChangeAccess>(command));
}

}  // namespace

std::uint64_t bucket_basis(const State& state, std::string_view name) {
  return basis_from(state, encode_fields(bucket(state, name)));
}

std::uint64_t defaults_basis(const State& state) {
  return basis_from(state, encode_fields(state.defaults));
}

std::uint64_t users_basis(const State& state, const ChangeAccess& change) {
  std::string bytes;
  for (const auto& changed : change.users)
    if (const auto user = state.access.users.find(changed.first); user != state.access.users.end())
      bytes += encode_fields(user->first, user->second);
  return basis_from(state, bytes);
}

std::uint64_t basis_in(const CommandBody& command) {
  if (const auto* const set = std::get_if<SetBucket>(&command)) return set->basis;
  if (const auto* const create = std::get_if<CreateStrong>(&command)) return create->basis;
  if (const auto* const set = std::get_if<SetDefaults>(&command)) return set->basis;
  const auto* const change = std::get_if<ChangeAccess>(&command);
  return change != nullptr ? change->basis : 0;
}

Status check_basis(const State& state, const CommandBody& command) {
  const std::uint64_t basis = basis_in(command);
  if (basis == 0 || basis == present_basis(state, command)) return {};
  return Error{
      ErrorCode::stale_epoch,
      "another request changed the properties first, and this one was not applied: try again"};
}

}  // namespace ouro::cluster
