#include "api/monitoring/documents/documents_wire.hpp"

#include "base/fields.hpp"

#include <utility>

namespace ouro::api {
namespace {

constexpr std::uint8_t format = 1;
constexpr std::uint64_t parameters_max = 100;

Error damaged() { return {ErrorCode::corruption, "malformed document request"}; }

}  // namespace

void fields(auto& io, DocumentRequest& v) {
  const auto parameter = [&io](auto& pair) { io(pair.first, pair.second); };
  io(format_byte(format), v.name, sequence_of(v.parameters, parameters_max, parameter));
}
/// The text is the attachment.
void fields(auto& io, NodeDocument& v) { io(format_byte(format), fixed_width(v.as_of), v.error); }

Message encode_document_request(const DocumentRequest& request) {
  return make_message(DocumentKind::ask, encode_fields(request));
}

Result<DocumentRequest> decode_document_request(const Message& message) {
  DocumentRequest request;
  if (!decode_fields<Syntax::extensible>(message.meta, request)) return damaged();
  return request;
}

Message encode_document(const Result<std::string>& text, WallTime as_of) {
  NodeDocument document{{}, as_of, {}, {}, {}};
  Message message = make_message(DocumentKind::answer);
  if (!text)
    document.error = text.error().message;
  else if (text->size() > document_size_max)
    document.error = "its response is too large: request less data";
  else
    message.attachment.emplace_back(*text);
  message.meta = encode_fields(document);
  return message;
}

NodeDocument decode_document(std::string node, const Message& message) {
  NodeDocument document{std::move(node), 0, {}, {}, {}};
  if (!has_kind(message, DocumentKind::answer) ||
      !decode_fields<Syntax::extensible>(message.meta, document)) {
    document.error = "it did not recognize the request and may run another version";
  } else if (document.error.empty() && !message.attachment.empty()) {
    document.text = std::string(message.attachment.front().view());
  }
  return document;
}

}  // namespace ouro::api
