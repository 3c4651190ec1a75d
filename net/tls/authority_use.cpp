#include "net/tls/authority_use.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <limits>
#include <map>
#include <string>

namespace ouro::net {
namespace {

bool signs_any(X509* authority, const openssl::Certificates& chain) {
  const bool signs = std::ranges::any_of(chain, [authority](const openssl::Certificate& each) {
    return X509_cmp(authority, each.get()) == 0 ||
           (X509_check_issued(authority, each.get()) == X509_V_OK &&
            X509_verify(each.get(), X509_get0_pubkey(authority)) == 1);
  });
  ERR_clear_error();  // a signature of another key leaves an error
  return signs;
}

}  // namespace

AuthorityUse::AuthorityUse(const openssl::Certificates& trusted,
                           const openssl::Certificates& own_chain)
    : trusted_(trusted), used_until_(trusted.size()) {
  std::map<std::string, Validity> longest;  // by key
  for (const openssl::Certificate& authority : trusted) {
    const Validity own{openssl::unix_seconds(X509_get0_notBefore(authority.get())),
                       openssl::unix_seconds(X509_get0_notAfter(authority.get()))};
    Validity& known = longest[openssl::key_fingerprint(authority.get())];
    if (own.not_after > known.not_after) known = own;
  }
  validities_.reserve(trusted.size());
  for (std::size_t i = 0; i < trusted.size(); ++i) {
    validities_.push_back(longest[openssl::key_fingerprint(trusted[i].get())]);
    if (signs_any(trusted[i].get(), own_chain))
      used_until_[i] = std::numeric_limits<std::int64_t>::max();
  }
}

void AuthorityUse::note_client(const X509* anchor, std::int64_t now) {
  for (std::size_t i = 0; i < trusted_.size(); ++i)
    if (used_until_[i] < now + client_use_seconds && X509_cmp(trusted_[i].get(), anchor) == 0)
      used_until_[i] = now + client_use_seconds;
}

std::optional<Validity> AuthorityUse::validity(std::int64_t now) const {
  std::optional<Validity> first;
  for (std::size_t i = 0; i < validities_.size(); ++i)
    if (used_until_[i] > now && (!first || validities_[i].not_after < first->not_after))
      first = validities_[i];
  if (first || validities_.empty()) return first;
  return std::ranges::max(validities_, {}, &Validity::not_after);
}

}  // namespace ouro::net
