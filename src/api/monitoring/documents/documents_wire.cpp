#include "api/monitoring/documents/documents_wire.hpp"

#include "base/coding.hpp"

#include <utility>

namespace ouro::api {
namespace {

constexpr std::uint8_t format = 1;
constexpr std::uint64_t parameters_max = 100;

Error damaged() { return {ErrorCode::corruption, "malformed document request"}; }

Message message_of(DocumentKind kind) {
  Message message;
  message.kind = static_cast<std::uint16_t>(kind);
  message.meta += static_cast<char>(format);
  return message;
}

}  // namespace

Message encode_document_request(const DocumentRequest& request) {
  Message message = message_of(DocumentKind::ask);
  put_sized(message.meta, request.name);
  put_varint(message.meta, request.parameters.size());
  for (const auto& [name, value] : request.parameters) {
    put_sized(message.meta, name);
    put_sized(message.meta, value);
  }
  return message;
}

Result<DocumentRequest> decode_document_request(const Message& message) {
  Reader reader(message.meta);
  if (reader.fixed<std::uint8_t>() != format) return damaged();
  DocumentRequest request{std::string(reader.sized())};
  const std::uint64_t count = reader.varint_up_to(parameters_max);
  for (std::uint64_t i = 0; i < count && reader.ok(); ++i) {
    std::string name(reader.sized());
    request.parameters.emplace_back(std::move(name), reader.sized());
  }
  if (!reader.ok()) return damaged();
  return request;
}

Message encode_document(const Result<std::string>& text, WallTime as_of) {
  Message message = message_of(DocumentKind::answer);
  put_fixed(message.meta, as_of);
  if (!text) {
    put_sized(message.meta, text.error().message);
  } else if (text->size() > document_size_max) {
    put_sized(message.meta, "its response is too large: request less data");
  } else {
    put_sized(message.meta, "");
    message.attachment.emplace_back(*text);
  }
  return message;
}

NodeDocument decode_document(std::string node, const Message& message) {
  NodeDocument document{std::move(node), 0, {}, {}, {}};
  Reader reader(message.meta);
  const bool understood = message.kind == static_cast<std::uint16_t>(DocumentKind::answer) &&
                          reader.fixed<std::uint8_t>() == format;
  document.as_of = reader.fixed<WallTime>();
  document.error = std::string(reader.sized());
  if (!understood || !reader.ok()) {
    document.error = "it did not recognize the request and may run another version";
  } else if (document.error.empty() && !message.attachment.empty()) {
    document.text = std::string(message.attachment.front().view());
  }
  return document;
}

}  // namespace ouro::api
