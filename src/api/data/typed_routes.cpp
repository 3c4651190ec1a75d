// Every request for one key of a bucket whose type is document, counter or set.
#include "api/data/kv_terms.hpp"
#include "api/data/page_source.hpp"
#include "api/data/scan_request.hpp"
#include "api/data/set_json.hpp"
#include "api/data/typed_operation.hpp"
#include "api/http/authorize.hpp"
#include "api/http/digest.hpp"
#include "api/http/negotiation.hpp"
#include "api/http/request_recorder.hpp"
#include "api/http/routes.hpp"
#include "api/http/text.hpp"
#include "api/http/value_meta.hpp"
#include "base/text.hpp"
#include "kv/model/placed.hpp"
#include "kv/model/types/member_key.hpp"
#include "kv/sets.hpp"
#include "runtime/coroutine.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <variant>

namespace ouro::api {
namespace {

/// A request that was read. It lives in the frame of serve_typed_key(), like the call.
struct TypedRequest {
  const Call& call;
  cluster::BucketType type;
  KvOrder& order;
  kv::Journey& journey;
  kv::Sets sets{call.services.coordinator, call.services.together, call.services.lister,
                call.services.metadata};
  OperationTimer timer{call.services, call.request.received};

  template <class Answer>
  void record(kv::Operation operation, const kv::Outcome<Answer>& outcome) const {
    timer.record(operation, call.name, operation_status(outcome));
  }
};

/// A digest that was stored, for example by an import, is not that of the rendered value.
std::string without_stored_digest(std::string_view meta) {
  std::string kept;
  for (const MetaItem& item : read_meta(meta))
    if (item.name != meta_sha256) add_meta(kept, item.name, item.value);
  return kept;
}

/// `absent` is the detail of a 404.
Task<HttpResponse> rendered_response(const TypedRequest& request, kv::Outcome<kv::Found> found,
                                     std::string_view absent) {
  const Asked& asked = request.call.asked;
  if (!found) co_return problem_response(problem_of(found.error()), asked);
  if (found->values.empty()) co_return absent_response(*found, absent, asked);
  kv::FoundValue& value = found->values.front();
  value.meta = without_stored_digest(value.meta);
  if (wants_sha256(request.order.fields.want_repr_digest)) co_await add_digest(value);
  HttpResponse response = found_response(*std::move(found), request.order.fields, asked);
  request.call.unsent.count(response, asked);
  co_return response;
}

/// A merged value can change without a later date: a part expires, or an older write arrives.
void ignore_date_conditions(KvFields& fields) {
  fields.if_modified_since = fields.if_unmodified_since = {};
}

Task<HttpResponse> get_composite(TypedRequest& request, kv::Get get) {
  const std::string_view absent = request.type == cluster::BucketType::document
                                      ? "the document does not exist: PUT or PATCH creates it"
                                      : "the counter does not exist: POST KEY?add=N creates it";
  kv::Outcome<kv::Found> found =
      co_await request.call.services.coordinator.get(std::move(get), &request.journey);
  request.record(kv::Operation::get, found);
  ignore_date_conditions(request.order.fields);
  co_return co_await rendered_response(request, std::move(found), absent);
}

std::optional<Problem> problem_with_member_query(const Call& call, std::string_view member) {
  if (query_value(call, "limit") != nullptr || query_value(call, "cursor") != nullptr)
    return bad_parameter("member cannot be combined with limit or cursor");
  if (!is_utf8(member)) return bad_parameter("member must be valid UTF-8");
  return std::nullopt;
}

Task<HttpResponse> get_set_member(TypedRequest& request, kv::Get get, std::string member) {
  if (const auto problem = problem_with_member_query(request.call, member))
    co_return problem_response(*problem, request.call.asked);
  const SharedBytes body(set_member_json(member));
  kv::Outcome<kv::Found> found =
      co_await request.sets.find(std::move(get), std::move(member), &request.journey);
  request.record(kv::Operation::get, found);
  if (found && !found->values.empty()) {
    found->values.front().value = body;
    found->values.front().content_type = "application/json";
  }
  co_return co_await rendered_response(request, std::move(found), "the set has no such member");
}

/// The largest list in which a request for the set counts, for Ouro-Replicas and the like.
cluster::QuorumList set_quorum(const Call& call, cluster::QuorumRequest request,
                               const std::shared_ptr<const cluster::View>& view) {
  request.origin = view->region_of(call.services.self);
  const kv::KeyName stored{call.name.bucket, kv::member_key(call.name.key, "")};
  return kv::quorums_of(kv::place(view, stored), request).largest();
}

void drop_last_modified(HttpResponse& response) {
  HttpFields kept;
  for (const auto& field : response.fields)
    if (field.first != "Last-Modified") kept.add(field.first, field.second);
  response.fields = std::move(kept);
}

/// A removal leaves no time behind, so a page has an ETag of its bytes and no modification date.
Task<HttpResponse> get_set_page(TypedRequest& request, kv::Get get) {
  constexpr std::size_t etag_bytes = 16;
  const Call& call = request.call;
  Checked<kv::List> paging = read_list(call);
  if (!paging) co_return problem_response(paging.error(), call.asked);
  const bool is_first = paging->cursor.empty();
  const auto view = call.services.metadata.view();
  const cluster::QuorumList quorum =
      set_quorum(call, {cluster::Access::read, get.r, get.pr, get.scope}, view);
  kv::Found found;
  found.replicas = static_cast<unsigned>(quorum.replicas.size());
  found.answered = found.primaries = static_cast<unsigned>(quorum.votes);  // scans read primaries
  found.epoch = view->epoch();
  const unsigned pr = get.pr.value_or(view->bucket(get.name.bucket).pr);
  kv::MemberList list{std::move(get.name),
                      paging->limit,
                      std::move(paging->cursor),
                      get.r,
                      get.deadline,
                      get.scope,
                      pr};
  const kv::Outcome<kv::Members> page = co_await request.sets.list(std::move(list));
  request.record(kv::Operation::get, page);
  if (!page) co_return problem_response(problem_of(page.error()), call.asked);
  if (!is_first || page->more || !page->members.empty()) {
    const SharedBytes body(set_page_json(*page));
    const std::string digest = co_await sha256(body);
    found.values.push_back({body, "application/json", to_hex(digest.substr(0, etag_bytes))});
  }
  ignore_date_conditions(request.order.fields);
  HttpResponse response = co_await rendered_response(request, std::move(found),
                                                     "the set does not exist: it has no members");
  drop_last_modified(response);
  set_missed(response, page->missed);
  co_return response;
}

/// The response to a PATCH is 204 whether or not the key existed.
HttpResponse typed_write_response(const kv::Outcome<kv::Written>& written, kv::Update update,
                                  const Asked& asked) {
  HttpResponse response = response_of(written, asked);
  if (written && (update == kv::Update::patch || update == kv::Update::renew))
    response.status = 204;
  if (written && update == kv::Update::add) set_sum(response, SharedBytes(written->sum));
  return response;
}

/// A request that changes no member of a set reaches no replica, and so reports none.
void complete_set_outcome(kv::Outcome<kv::Written>& written, const Call& call,
                          std::optional<cluster::Scope> scope) {
  if (!written || written->replicas != 0) return;
  const auto view = call.services.metadata.view();
  written->replicas = static_cast<unsigned>(
      set_quorum(call, {cluster::Access::write, {}, {}, scope}, view).replicas.size());
  written->epoch = view->epoch();
}

Task<HttpResponse> update_composite(TypedRequest& request, kv::Put put) {
  const kv::Update update = put.update;
  const kv::Outcome<kv::Written> written =
      co_await request.call.services.coordinator.put(std::move(put), &request.journey);
  request.record(kv::Operation::put, written);
  co_return typed_write_response(written, update, request.call.asked);
}

Task<HttpResponse> update_set(TypedRequest& request, kv::Put put) {
  const Call& call = request.call;
  kv::SetUpdate update{std::move(put.name), {}, {}, put.w, put.deadline, std::move(put.terms),
                       put.ttl_seconds};
  std::optional<Problem> problem = read_set_patch(put.value.view(), update);
  if (!problem && !update.remove.empty())
    problem = check_key(call, Verb::remove, call.name.bucket, call.name.key);
  if (problem) co_return problem_response(*problem, call.asked);
  charge_operations(call,
                    std::min(update.add.size() + update.remove.size(), kv::set_update_members_max));
  const std::optional<cluster::Scope> scope = update.terms.scope;
  kv::Outcome<kv::Written> written =
      co_await request.sets.update(std::move(update), &request.journey);
  request.record(kv::Operation::put, written);
  complete_set_outcome(written, call, scope);
  co_return typed_write_response(written, kv::Update::patch, call.asked);
}

/// The delete of a set that seems empty writes nothing, so its quorum decides.
bool typed_value_may_return(kv::Written deleted, const Call& call,
                            const cluster::QuorumRequest& wanted) {
  if (deleted.replicas == 0) {
    const auto view = call.services.metadata.view();
    const cluster::QuorumList quorum = set_quorum(call, wanted, view);
    deleted.replicas = static_cast<unsigned>(quorum.replicas.size());
    deleted.primaries = static_cast<unsigned>(quorum.votes);
  }
  return value_may_return(deleted, false);
}

Task<HttpResponse> delete_typed(TypedRequest& request, kv::Remove remove) {
  const bool is_set = request.type == cluster::BucketType::set;
  const cluster::QuorumRequest wanted{cluster::Access::write, remove.w, remove.terms.pw,
                                      remove.terms.scope};
  Task<kv::Outcome<kv::Written>> removal =
      is_set ? request.sets.remove(std::move(remove))
             : request.call.services.coordinator.remove(std::move(remove), &request.journey);
  kv::Outcome<kv::Written> written = co_await std::move(removal);
  request.record(kv::Operation::remove, written);
  const bool may_return = written && typed_value_may_return(*written, request.call, wanted);
  complete_set_outcome(written, request.call, wanted.scope);
  HttpResponse response = response_of(written, request.call.asked);
  if (may_return) set_may_return(response);
  co_return response;
}

Task<HttpResponse> run_typed(TypedRequest& request) {
  const bool is_set = request.type == cluster::BucketType::set;
  KvOperation& operation = request.order.operation;
  if (auto* const remove = std::get_if<kv::Remove>(&operation))
    return delete_typed(request, std::move(*remove));
  if (auto* const put = std::get_if<kv::Put>(&operation)) {
    if (is_set) return update_set(request, std::move(*put));
    return update_composite(request, std::move(*put));
  }
  auto& get = std::get<kv::Get>(operation);
  if (!is_set) return get_composite(request, std::move(get));
  if (const std::string* const member = query_value(request.call, "member"))
    return get_set_member(request, std::move(get), *member);
  return get_set_page(request, std::move(get));
}

Checked<KvOrder> authorized_typed_order(Call& call, cluster::BucketType type) {
  // The response to an increment reveals the sum.
  if (query_value(call, "add") != nullptr)
    if (auto denied = check_key(call, Verb::read, call.name.bucket, call.name.key))
      return *std::move(denied);
  return read_typed_order(call, type);
}

}  // namespace

Task<HttpResponse> serve_typed_key(Call call, cluster::BucketType type) {
  Checked<KvOrder> order = authorized_typed_order(call, type);
  HttpResponse response;
  if (order) {
    kv::Journey journey{call.request.received, call.asked.trace};
    TypedRequest request{call, type, *order, journey};
    response = co_await run_typed(request);
    set_timing(response, journey, call.services.clock.now() - call.request.received);
  } else {
    response = problem_response(order.error(), call.asked);
  }
  response.set("Ouro-Type", cluster::name(type));
  co_return response;
}

}  // namespace ouro::api
