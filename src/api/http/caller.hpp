// Who makes a request, as its handler sees it.
#pragma once

#include "api/http/permission.hpp"

#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace ouro::security {
struct Principal;
}

namespace ouro::api {

class AccessGate;
struct Route;

/// A cheap value. Its rights are those of the moment when the request was authenticated. The tests
/// below are silent; those of api/http/authorize.hpp make a problem and an audit record.
class Caller {
 public:
  /// Without a principal everything is allowed: authentication is off, or the route is open.
  /// `gate` is null in a handler that has no access control.
  Caller(AccessGate* gate, const Route* route, std::shared_ptr<const security::Principal> principal)
      : gate_(gate), route_(route), principal_(std::move(principal)) {}

  /// Empty if authentication is off or the client is anonymous.
  std::string_view user() const;

  /// Whether it presented an AWS access key id, which proves nothing without a signature.
  bool signs() const;

  /// Whether one of the verbs is granted, on the cluster or on anything in it.
  bool may(Verbs verbs) const;
  bool may(Verb verb, std::string_view bucket, std::string_view key) const;
  /// On the whole bucket. "*" asks about all buckets.
  bool may_bucket(Verb verb, std::string_view bucket) const;
  /// Whether one of the verbs is granted on the bucket or on some of its keys.
  bool may_in(Verbs verbs, std::string_view bucket) const;

  /// Says what an administrative request changed, for its audit record. No key names.
  void describe_change(std::string_view what) const;
  void describe_into(std::string* description) { description_ = description; }

  AccessGate* gate() const { return gate_; }
  const Route* route() const { return route_; }
  const security::Principal* principal() const { return principal_.get(); }

 private:
  AccessGate* gate_;
  const Route* route_;
  std::shared_ptr<const security::Principal> principal_;
  std::string* description_ = nullptr;
};

}  // namespace ouro::api
