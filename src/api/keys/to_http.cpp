#include "api/keys/to_http.hpp"

#include "api/data/page_source.hpp"
#include "api/http/negotiation.hpp"
#include "api/keys/value_response.hpp"
#include "json/json_value.hpp"

#include <string>
#include <utility>

namespace ouro::api {
namespace {

/// A merged value can change without a later date: a part expires, or an older write arrives.
void ignore_date_conditions(KeyRequest& request) {
  KvFields& fields = request.fields;
  if (!fields.if_modified_since.empty() || !fields.if_unmodified_since.empty())
    request.warnings.emplace_back(
        "conditions on dates do not apply to documents, counters and sets, and were ignored: use "
        "the ETag");
  fields.if_modified_since = fields.if_unmodified_since = {};
}

HttpResponse key_read_response(const Call& call, KeyOperation& operation) {
  KeyRequest& request = operation.request;
  kv::Found& found = *operation.result.found;
  if (found.values.empty()) return absent_response(found, operation.absence(), call.asked);
  if (request.kind.is_typed() && request.parameter("member") == nullptr)
    ignore_date_conditions(request);
  if (found.values.size() == 1) return found_response(std::move(found), request.fields, call.asked);
  const std::string accept = joined_field(call.request.head, "Accept");
  KvFields fields;
  fields.accept = accept;
  return found_response(std::move(found), fields, call.asked);
}

/// The value of a put as a read returns it. A document has its names sorted, and no white space.
SharedBytes stored_form(const KeyRequest& put) {
  if (!put.kind.is_typed()) return put.value;
  std::string text;
  if (const Result<JsonValue> document = parse_json_value(put.value)) append_json(text, *document);
  return SharedBytes(std::move(text));
}

HttpResponse key_write_response(const Call& call, const KeyOperation& operation) {
  const KeyRequest& request = operation.request;
  const kv::Written& written = operation.result.written;
  HttpResponse response = written_response(written, call.asked);
  response.status = operation.status();
  if (operation.result.may_return) set_may_return(response);
  if (request.verb == KeyVerb::add) set_sum(response, SharedBytes(written.sum));
  // The write is done, so a lack of memory only omits the value, which the client has.
  if (request.verb == KeyVerb::put && request.wants_representation() &&
      !call.unsent.refuses(request.value)) {
    kv::FoundValue value;
    value.value = call.unsent.count(stored_form(request));
    value.content_type = request.stored_content_type();
    value.meta = request.fields.meta;
    add_representation(response, std::move(value), written);
  }
  return response;
}

HttpResponse key_response(const Call& call, KeyOperation& operation) {
  if (operation.result.problem) return problem_response(*operation.result.problem, call.asked);
  if (operation.request.verb == KeyVerb::get) return key_read_response(call, operation);
  return key_write_response(call, operation);
}

}  // namespace

HttpResponse to_http(const Call& call, KeyOperation& operation) {
  const KeyRequest& request = operation.request;
  const KeyResult& result = operation.result;
  HttpResponse response = key_response(call, operation);
  if (result.problem && !result.written.etag.empty())
    response.fields.add("ETag", "\"", result.written.etag, "\"");
  if (!result.lease.empty()) response.set("Ouro-Lease", result.lease);
  if (request.verb == KeyVerb::get) call.unsent.count(response, call.asked);
  if (!result.missed.empty()) set_missed(response, result.missed);
  if (result.began)
    set_timing(response, result.journey, call.services.clock.now() - call.request.received);
  if (request.kind.is_typed()) response.set("Ouro-Type", cluster::name(request.kind.type));
  for (const std::string& warning : request.warnings) add_warning(response, warning);
  return response;
}

}  // namespace ouro::api
