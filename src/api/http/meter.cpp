#include "api/http/meter.hpp"

#include "api/http/router.hpp"
#include "kv/model/placed.hpp"
#include "runtime/url.hpp"
#include "security/authenticator.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ouro::api {
namespace {

/// Scans, queries, batches and transactions parse or encode their bytes, which a value's are not.
constexpr std::uint64_t json_byte_work = 8;

}  // namespace

const std::shared_ptr<Account>& Meter::account(Accounts& accounts, std::string_view name) {
  if (const auto known = accounts.find(name); known != accounts.end()) return known->second;
  const std::string kept(accounts.size() < accounts_max ? name : other_accounts);
  std::shared_ptr<Account>& added = accounts[kept];
  if (!added) added = std::make_shared<Account>(Account{kept});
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
  if (encoded.find('%') == std::string_view::npos) {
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
  if (route.traffic < RouteTraffic::key) return accounts.tenant.reset();
  const std::shared_ptr<Account>& tenant = accounts.user ? accounts.user : accounts.bucket;
  if (accounts.tenant != tenant) accounts.tenant = tenant;
  accounts.byte_work = route.traffic == RouteTraffic::key ? 1 : json_byte_work;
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
  accounts->open = accounts->had_turn = false;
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

void Meter::tick(Instant now, Duration late) {
  share_.sample(late);
  if (window_began_ == Instant()) window_began_ = now;
  const Duration length = now - window_began_;
  if (length < kv::FairShare::window) return;
  window_began_ = now;
  kv::FairShare::Tenants tenants;
  const auto drain = [&](Accounts& accounts, const char* kind) {
    UsageCounts counts;
    for (const auto& [name, each] : accounts) {
      if (each->usage.work() > 0) counts[name] = std::exchange(each->usage, {});
      each->tenant.is_user = &accounts == &accounts_.users;
      each->tenant.end_window(length);
      if (each->tenant.is_active())
        tenants[kind + name] = &each->tenant;
      else
        each->tenant.set_light();
    }
    std::erase_if(accounts, [](const auto& each) {
      return each.second.use_count() == 1 && !each.second->tenant.is_active();
    });
    return counts;
  };
  const ByAccount<UsageCounts> drained{drain(accounts_.buckets, "bucket "),
                                       drain(accounts_.users, "user ")};
  door_.set_tenants(tenants.size());
  share_.adjust(now, tenants, node_.add_window(loop_, now, drained, share_.report(tenants)));
}

}  // namespace ouro::api
