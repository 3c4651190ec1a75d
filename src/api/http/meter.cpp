#include "api/http/meter.hpp"

#include "api/http/router.hpp"
#include "base/hash.hpp"
#include "kv/flow/admission_controller.hpp"
#include "kv/model/placed.hpp"
#include "runtime/url.hpp"
#include "security/authenticator.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace ouro::api {
namespace {

constexpr Duration usage_window = std::chrono::milliseconds(250);
constexpr Duration tenant_idle_time = std::chrono::seconds(1);

WorkClass class_of_tenant(std::string_view name) {
  constexpr auto first = static_cast<unsigned>(WorkClass::first_tenant);
  constexpr auto count = static_cast<unsigned>(WorkClass::last_tenant) - first + 1;
  return static_cast<WorkClass>(first + hash64(name) % count);
}

}  // namespace

const std::shared_ptr<Account>& Meter::account(Accounts& accounts, std::string_view name) {
  if (const auto known = accounts.find(name); known != accounts.end()) return known->second;
  const std::string kept(accounts.size() < accounts_max ? name : other_accounts);
  std::shared_ptr<Account>& added = accounts[kept];
  if (!added) added = std::make_shared<Account>(Account{kept, class_of_tenant(kept)});
  return added;
}

const std::shared_ptr<Account>& Meter::bucket(std::string_view name) {
  Accounts& buckets = accounts_.buckets;
  if (const auto known = buckets.find(name); known != buckets.end()) return known->second;
  const bool valid = !kv::check_name({std::string(name), "key"});
  return account(buckets, valid ? name : other_accounts);
}

void Meter::set_bucket(RequestAccounts& accounts, std::string_view encoded) {
  if (encoded.empty()) return accounts.bucket.reset();
  if (!encoded.contains('%')) {
    accounts.bucket = bucket(encoded);
    return;
  }
  const Result<std::string> name = percent_decode(encoded);
  accounts.bucket = bucket(name ? std::string_view(*name) : encoded);
}

void Meter::set_user(RequestAccounts& accounts, const security::Principal* principal,
                     bool limited) {
  if (principal == nullptr || principal->user.empty()) return accounts.user.reset();
  if (!accounts.user || accounts.user->name != principal->user)
    accounts.user = account(accounts_.users, principal->user);
  if (limited)
    accounts.byte_limiter = principal->byte_limiter;
  else
    accounts.byte_limiter.reset();
}

void Meter::open(const HttpHead& head, const Match& match, const security::Principal* principal) {
  if (!head.handler_state) head.handler_state = std::make_shared<RequestAccounts>();
  auto& accounts = static_cast<RequestAccounts&>(*head.handler_state);
  const Route& route = *match.route;
  accounts.open = true;
  if (principal != nullptr || accounts.user)
    set_user(accounts, principal, route.permission.metered);
  if (route.traffic == RouteTraffic::administration)
    accounts.bucket.reset();
  else if (!accounts.bucket || accounts.bucket->name != match.bucket)
    set_bucket(accounts, match.bucket);
  const std::shared_ptr<Account>& tenant = accounts.user ? accounts.user : accounts.bucket;
  // In a class of their own, all watches would wait for those of the busiest bucket, whose writes
  // nothing would hold back.
  const bool queues = route.traffic >= RouteTraffic::key || route.traffic == RouteTraffic::watch;
  accounts.work_class = queues && tenant ? tenant->work_class : WorkClass::none;
  if (route.traffic < RouteTraffic::key) return accounts.tenant.reset();
  if (accounts.tenant != tenant) accounts.tenant = tenant;
}

// Parsing the batch is much of the work that has to wait. A wrong guess only changes whose turn the
// batch takes, which a client without a user can choose anyway.
void Meter::open_batch(RequestAccounts& accounts, std::string_view body) {
  const auto skip = [&body](std::string_view text) {
    const std::size_t at = body.find(text);
    body.remove_prefix(at == std::string_view::npos ? body.size() : at + text.size());
  };
  skip(R"("bucket")");
  skip("\"");
  accounts.tenant = bucket(body.substr(0, std::min(body.find('"'), kv::bucket_size_max + 1)));
}

void Meter::close(const HttpHead& head, const HttpResponse& response) {
  RequestAccounts* const accounts = accounts_of(head);
  if (accounts == nullptr) return;
  accounts->profile = {};
  accounts->open = false;
  if (response.status == 403) accounts->bucket.reset();  // it may be that of another tenant
  if (head.method != HttpMethod::head)
    accounts->charge_bytes(
        0, std::max<std::uint64_t>(response.body.size(), response.uncompressed_size), clock_);
  if (accounts->user) ++accounts->user->usage.requests;
  if (accounts->bucket) ++accounts->bucket->usage.requests;
  if (!counts_as_error(response.status)) return;
  if (accounts->user) ++accounts->user->usage.errors;
  if (accounts->bucket) ++accounts->bucket->usage.errors;
}

void Meter::tick(Instant now) {
  if (now - window_began_ < usage_window) return;
  window_began_ = now;
  std::size_t tenants = 0;
  const auto is_active = [now](const Account& each) {
    return each.tenant.inside > 0 || each.active > now - tenant_idle_time;
  };
  const auto drain = [&](Accounts& accounts) {
    UsageCounts counts;
    for (const auto& [name, each] : accounts) {
      if (each->usage.work() > 0) counts[name] = std::exchange(each->usage, {});
      if (is_active(*each)) ++tenants;
    }
    std::erase_if(accounts, [&](const auto& each) {
      return each.second.use_count() == 1 && !is_active(*each.second);
    });
    return counts;
  };
  node_.add_window(now, {drain(accounts_.buckets), drain(accounts_.users)});
  admission_.set_tenants(tenants);
}

}  // namespace ouro::api
