#include "api/http/caller.hpp"

#include "security/authenticator.hpp"

namespace ouro::api {

std::string_view Caller::user() const {
  return principal_ != nullptr ? std::string_view(principal_->user) : std::string_view();
}

bool Caller::signs() const { return principal_ != nullptr && !principal_->aws_secret.empty(); }

bool Caller::may(Verbs verbs) const {
  return principal_ == nullptr || principal_->grants->verbs().has_any(verbs);
}

bool Caller::may(Verb verb, std::string_view bucket, std::string_view key) const {
  return principal_ == nullptr || principal_->grants->allows_key(verb, bucket, key);
}

bool Caller::may_bucket(Verb verb, std::string_view bucket) const {
  return principal_ == nullptr || principal_->grants->allows_bucket(verb, bucket);
}

bool Caller::may_in(Verbs verbs, std::string_view bucket) const {
  return principal_ == nullptr || principal_->grants->verbs_in(bucket).has_any(verbs);
}

void Caller::describe_change(std::string_view what) const {
  if (description_ != nullptr) description_->append(description_->empty() ? "" : "; ").append(what);
}

}  // namespace ouro::api
