#include "cluster/state/access.hpp"

#include "base/fields.hpp"
#include "cluster/state/access_fields.hpp"

namespace ouro::cluster {

void PolicySize::add(const std::pair<std::string, Role>& role) {
  bytes += encode_fields(role.first, role.second).size();
}

void PolicySize::add(const std::pair<std::string, User>& user) {
  bytes += encode_fields(user.first, user.second).size();
}

std::size_t policy_size(const AccessState& access) {
  return encode_fields(access.roles.size(), access.users.size()).size() +
         access.roles.summary().bytes + access.users.summary().bytes;
}

}  // namespace ouro::cluster
