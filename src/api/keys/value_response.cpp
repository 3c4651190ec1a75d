#include "api/keys/value_response.hpp"

#include "api/http/digest.hpp"
#include "api/http/json.hpp"
#include "api/http/text.hpp"
#include "api/http/value_meta.hpp"
#include "api/keys/meta_headers.hpp"
#include "api/keys/preconditions.hpp"
#include "kv/model/types/document.hpp"

#include <algorithm>
#include <utility>
#include "api/http/negotiation.hpp"
#include "base/check.hpp"

namespace ouro::api {
namespace {

/// Values from this size on say that parts of them can be had.
constexpr std::size_t ranges_from = 64 << 10;

void set_etag(HttpResponse& response, std::string_view etag) {
  response.fields.add("ETag", "\"", etag, "\"");
}

template <class Answer>
void set_answer_fields(HttpResponse& response, const Answer& answer, unsigned answered) {
  HttpFields& fields = response.fields;
  if (!answer.context.empty()) fields.add("Ouro-Context", answer.context);
  fields.add("Ouro-Replicas", Decimal(answered), "/", Decimal(answer.replicas));
  fields.add("Ouro-Primaries", Decimal(answer.primaries));
  fields.add("Ouro-Epoch", Decimal(answer.epoch));
}

Problem not_found(std::string detail) { return Problem(404, "not_found", std::move(detail)); }

/// What is kept beside a value: Ouro-Expires, Ouro-Meta-* and Repr-Digest.
void set_kept_fields(HttpResponse& response, const kv::FoundValue& value) {
  if (value.expires != 0) response.set("Ouro-Expires", rfc3339(value.expires));
  if (value.meta.empty()) return;
  for (const MetaItem& item : read_meta(value.meta)) {
    if (item.is_users())
      response.set("Ouro-Meta-" + meta_name_in_header(item.name), item.value);
    else if (item.name == meta_sha256)
      response.set("Repr-Digest", digest_field(item.value));
  }
}

/// Clients may take their time, and a part that is shared keeps the whole value in memory. So half
/// of it or less is copied.
SharedBytes part_of(const SharedBytes& value, std::size_t begin, std::size_t size) {
  const SharedBytes part = value.part(begin, size);
  return size > value.size() / 2 ? part : SharedBytes(std::string(part.view()));
}

/// The value, or the part of it that is asked for.
void serve(HttpResponse& response, kv::FoundValue& value, const KvFields& fields,
           const Asked& asked) {
  const std::size_t size = value.size();
  if (size >= ranges_from) response.set("Accept-Ranges", "bytes");
  const auto range =
      asked.method == HttpMethod::get ? wanted_range(fields, value.etag, size) : std::nullopt;
  const bool is_slice = value.partial_size != 0;
  if (!range && is_slice) {
    check(asked.method == HttpMethod::head);
    response.head_content_length = size;
    return;
  }
  if (!range) return set_body(response, asked, std::move(value.value));
  response.status = 206;
  const std::size_t last = range->begin + range->size - 1;
  response.set("Content-Range", "bytes " + std::to_string(range->begin) + "-" +
                                    std::to_string(last) + "/" + std::to_string(size));
  set_body(response, asked,
           is_slice ? std::move(value.value) : part_of(value.value, range->begin, range->size));
}

HttpResponse unsatisfiable(std::size_t size, const Asked& asked) {
  const Problem problem(
      416, "range_not_satisfiable",
      "the value has " + std::to_string(size) + " bytes: the range starts past its end");
  HttpResponse response = problem_response(problem, asked);
  response.set("Content-Range", "bytes */" + std::to_string(size));
  return response;
}

HttpResponse precondition_failed(const Asked& asked) {
  return problem_response(
      Problem(412, "precondition_failed",
              "precondition failed: the current value does not match; read the key again"),
      asked);
}

/// Last-Modified must not be later than Date (RFC 9110, 8.8.2.1).
HttpDate last_modified(const kv::FoundValue& value, const kv::Found& found) {
  return HttpDate(found.as_of == 0 ? value.modified : std::min(value.modified, found.as_of));
}

/// Dates the response by the same clock as its values, rather than by the machine's.
void set_date(HttpResponse& response, const kv::Found& found) {
  if (found.as_of == 0) return;
  thread_local WallTime formatted = 0;
  thread_local HttpDate date(0);
  const WallTime second = found.as_of - found.as_of % 1'000'000;
  if (std::exchange(formatted, second) != second) date = HttpDate(second);
  response.fields.add("Date", date);
}

HttpResponse one_value(kv::Found& found, const KvFields& fields, const Asked& asked) {
  kv::FoundValue& value = found.values.front();
  const Precondition verdict = judge(fields, value.etag, value.modified, found.as_of);
  if (verdict == Precondition::failed) return precondition_failed(asked);
  const bool unchanged = verdict == Precondition::not_modified;
  const auto range = wanted_range(fields, value.etag, value.size());
  if (!unchanged && range && range->size == 0 && asked.method == HttpMethod::get)
    return unsatisfiable(value.size(), asked);
  HttpResponse response = new_response(unchanged ? 304 : 200, asked);
  set_etag(response, value.etag);
  if (value.modified != 0) response.fields.add("Last-Modified", last_modified(value, found));
  set_date(response, found);
  set_answer_fields(response, found, found.answered);
  if (unchanged) return response;
  response.set("Content-Type", value.content_type);
  set_kept_fields(response, value);
  if (!value.meta.empty()) limit_meta_headers(response, fields.prefer);
  serve(response, value, fields, asked);
  return response;
}

/// A line that stands in none of the values. Who writes a value cannot know the request's id, but
/// may have chosen it.
std::string boundary_for(const kv::Found& found, const Asked& asked) {
  const auto is_in_a_value = [&found](const std::string& text) {
    for (const kv::FoundValue& value : found.values)
      if (value.value.view().find(text) != std::string_view::npos) return true;
    return false;
  };
  std::string boundary = "ouro-" + asked.request_id.substr(0, 32);
  for (unsigned i = 0; is_in_a_value(boundary); ++i) boundary += std::to_string(i);
  return boundary;
}

/// A batch can store line breaks in a content type or metadata; they must not end a header line.
std::string without_controls(std::string text) {
  const auto is_control = [](unsigned char c) { return (c < ' ' && c != '\t') || c == 0x7f; };
  std::ranges::replace_if(text, is_control, ' ');
  return text;
}

HttpResponse multipart(const kv::Found& found, const Asked& asked) {
  const std::string boundary = boundary_for(found, asked);
  std::string body;
  for (const kv::FoundValue& value : found.values) {
    HttpResponse part;
    part.set("Content-Type", value.content_type);
    set_etag(part, value.etag);
    part.fields.add("Last-Modified", last_modified(value, found));
    set_kept_fields(part, value);
    body.append("--").append(boundary).append("\r\n");
    for (const auto& [name, text] : part.fields)
      body.append(name).append(": ").append(without_controls(std::string(text))).append("\r\n");
    body.append("\r\n").append(value.value.view()).append("\r\n");
  }
  body.append("--").append(boundary).append("--\r\n");
  HttpResponse response = new_response(300, asked);
  set_date(response, found);
  response.set("Content-Type", "multipart/mixed; boundary=" + boundary);
  set_body(response, asked, SharedBytes(std::move(body)));
  return response;
}

HttpResponse siblings(const kv::Found& found, const KvFields& fields, const Asked& asked) {
  HttpResponse response;
  const unsigned json_quality = media_quality(fields.accept, "application/json");
  if (json_quality > 0 && json_quality >= media_quality(fields.accept, "multipart/mixed")) {
    response = json_response(asked, siblings_json(found), 300);
  } else if (accepts(fields.accept, "multipart/mixed")) {
    response = multipart(found, asked);
  } else {
    const Problem problem(
        409, "siblings",
        "the key has " + std::to_string(found.values.size()) +
            " concurrent values: read them with Accept: application/json or multipart/mixed, then "
            "PUT the merged value with the Ouro-Context of this response");
    response = problem_response(problem, asked);
  }
  vary_by_accept(response);
  response.set("Ouro-Siblings", std::to_string(found.values.size()));
  set_answer_fields(response, found, found.answered);
  return response;
}

}  // namespace

HttpResponse found_response(kv::Found found, const KvFields& fields, const Asked& asked) {
  if (found.values.size() == 1) return one_value(found, fields, asked);
  if (found.values.size() > 1) return siblings(found, fields, asked);
  return absent_response(found, nothing_to_read, asked);
}

HttpResponse absent_response(const kv::Found& found, std::string_view detail, const Asked& asked) {
  HttpResponse response = problem_response(not_found(std::string(detail)), asked);
  set_answer_fields(response, found, found.answered);
  return response;
}

HttpResponse written_response(const kv::Written& written, const Asked& asked) {
  HttpResponse response;
  if (asked.method == HttpMethod::del)
    response = written.existed ? new_response(204, asked)
                               : problem_response(not_found(std::string(nothing_to_delete)), asked);
  else
    response = new_response(written.existed ? 204 : 201, asked);
  if (!written.etag.empty()) set_etag(response, written.etag);
  if (written.siblings > 1) response.set("Ouro-Siblings", std::to_string(written.siblings));
  set_answer_fields(response, written, written.acknowledged);
  return response;
}

bool value_may_return(const KeyRequest& request, const kv::Written& written, bool removes_members) {
  if (!written.may_have_missed && written.primaries > written.replicas / 2) return false;
  if (request.verb == KeyVerb::remove) return request.fields.context.data() == nullptr;
  if (request.kind.type != cluster::BucketType::document) return removes_members;
  // A put removes the fields that it omits. It reads a majority first, so a low w alone hides none.
  if (request.verb == KeyVerb::put)
    return written.may_have_missed || written.primaries < written.acknowledged;
  // A field that a patch sets wins by its timestamp, but a removal leaves none.
  if (request.value.view().find("null") == std::string_view::npos) return false;
  const auto patch = kv::parse_document_patch(request.value.view(), false, {});
  return patch && std::ranges::any_of(patch->steps, &kv::DocumentPatch::Step::removes);
}

void set_sum(HttpResponse& response, SharedBytes sum) {
  response.status = 200;
  response.set("Content-Type", "text/plain");
  response.body = std::move(sum);
}

void add_representation(HttpResponse& response, kv::FoundValue value, const kv::Written& written) {
  if (written.siblings > 1) return;
  if (response.status == 204) response.status = 200;
  response.set("Preference-Applied", "return=representation");
  response.set("Content-Type", value.content_type);
  set_kept_fields(response, value);
  response.body = std::move(value.value);
}

}  // namespace ouro::api
