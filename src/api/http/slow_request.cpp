#include "api/http/slow_request.hpp"

#include "api/http/aws_response.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/router.hpp"
#include "api/usage/account.hpp"
#include "kv/model/index/query.hpp"

#include <algorithm>
#include <utility>

namespace ouro::api {
namespace {

constexpr std::size_t recorded_text_max = 120;
constexpr std::size_t recorded_fields_max = 16;

void add_tested_field(kv::SlowRequest& request, std::string_view field) {
  field = field.substr(0, recorded_text_max);
  if (request.fields.size() < recorded_fields_max && std::ranges::count(request.fields, field) == 0)
    request.fields.emplace_back(field);
}

void set_subject(kv::SlowRequest& request, const RequestProfile::Subject& subject) {
  if (!subject.name.bucket.empty()) request.name = subject.name;
  if (!subject.index.empty()) request.index = subject.index;
  for (const std::string& field : subject.fields) add_tested_field(request, field);
  if (subject.query)
    for (const kv::PathCondition* const condition : subject.query->where.all_conditions())
      add_tested_field(request, kv::join_path(condition->path));
}

/// For a request that ended before its first operation.
kv::Operation intended_operation(const HttpHead& head, const Route& route) {
  if (route.path.starts_with("/v1/query/")) return kv::Operation::scan;
  if (route.method == HttpMethod::get)
    return route.traffic == RouteTraffic::key ? kv::Operation::get : kv::Operation::scan;
  if (route.method == HttpMethod::del) return kv::Operation::remove;
  return is_aws_read(head) ? kv::Operation::get : kv::Operation::put;
}

}  // namespace

kv::SlowRequest describe_request(const HttpHead& head, const Route& route,
                                 const HttpResponse& response) {
  kv::SlowRequest request;
  request.method = head.method_name;
  request.route = route.path;
  request.status = response.status;
  request.request_id = response.fields.find("X-Request-Id");
  request.trace = response.fields.find("traceresponse");
  request.user_agent = head.field("User-Agent").substr(0, recorded_text_max);
  if (head.peer != nullptr) request.address = head.peer->address;
  if (route.protocol == Protocol::dynamodb) {
    const std::string_view target = head.field("X-Amz-Target");
    request.action = target.substr(target.find('.') + 1, recorded_text_max);
  }
  if (const Checked<Named> named = read_target(match_known(route, head.target), head.target)) {
    request.name.bucket = named->name.bucket;
    if (route.traffic == RouteTraffic::key) request.name.key = named->name.key;
    if (route.traffic == RouteTraffic::many_keys)
      request.index = named->name.key.substr(0, recorded_text_max);
  }
  if (const RequestAccounts* const accounts = accounts_of(head)) {
    set_measurements(request, accounts->profile);
    if (accounts->user) request.user = accounts->user->name;
    if (accounts->profile.named) set_subject(request, *accounts->profile.named);
  }
  if (!response.stream)
    request.response_bytes =
        std::max<std::uint64_t>(response.body.size(), response.uncompressed_size);
  if (request.operations > 0) return request;
  request.operation = intended_operation(head, route);
  if (counts_as_error(response.status))
    request.ended = operation_status(Problem(response.status, "", "")).ended;
  return request;
}

void set_measurements(kv::SlowRequest& request, const RequestProfile& profile) {
  request.operation = profile.operation;
  request.ended = profile.ended;
  request.operations = profile.operations;
  request.examined = profile.examined;
  request.request_bytes = profile.request_bytes;
  request.response_bytes = profile.page_bytes;
  request.stages = profile.stages;
}

void report_slow(const Services& services, kv::SlowRequest request, Duration time) {
  request.at = services.clock.wall();
  request.time = time;
  if (services.recorder.logs(time, request.status)) services.trouble(request);
  kv::SlowRequests& slowest = services.recorder.slowest();
  if (slowest.wants(time)) slowest.note(std::move(request));
}

}  // namespace ouro::api
