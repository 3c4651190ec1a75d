#include "backup/store/s3_xml.hpp"

#include "backup/store/trimming.hpp"
#include "runtime/timestamp.hpp"

#include <expat.h>

#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace ouro::backup {
namespace {

/// Receives the path, such as "/Error/Code", and the text of each element when it ends.
using ElementVisitor = std::function<void(std::string_view path, const std::string& text)>;

struct XmlWalk {
  XML_Parser parser;
  const ElementVisitor& visit;
  std::string path{};
  std::string text{};
};

/// False if the document is not well formed or has a DOCTYPE.
bool walk_xml(std::string_view xml, const ElementVisitor& visit) {
  const std::unique_ptr<XML_ParserStruct, void (*)(XML_Parser)> parser(XML_ParserCreate(nullptr),
                                                                       XML_ParserFree);
  if (!parser) return false;
  XmlWalk state{parser.get(), visit};
  XML_SetUserData(parser.get(), &state);
  const auto on_start = [](void* data, const XML_Char* name, const XML_Char**) {
    XmlWalk& walk = *static_cast<XmlWalk*>(data);
    walk.path.append("/").append(name);
    walk.text.clear();
  };
  const auto on_end = [](void* data, const XML_Char*) {
    XmlWalk& walk = *static_cast<XmlWalk*>(data);
    walk.visit(walk.path, std::exchange(walk.text, {}));
    walk.path.resize(walk.path.rfind('/'));
  };
  XML_SetElementHandler(parser.get(), on_start, on_end);
  XML_SetCharacterDataHandler(parser.get(), [](void* data, const XML_Char* text, int size) {
    static_cast<XmlWalk*>(data)->text.append(text, static_cast<std::size_t>(size));
  });
  XML_SetStartDoctypeDeclHandler(
      parser.get(), [](void* data, const XML_Char*, const XML_Char*, const XML_Char*, int) {
        XML_StopParser(static_cast<XmlWalk*>(data)->parser, 0);
      });
  return XML_Parse(parser.get(), xml.data(), static_cast<int>(xml.size()), 1) == XML_STATUS_OK;
}

/// `text` as a part of a message: without `secret`, and of bounded length.
std::string quotable(std::string text, std::string_view secret) {
  constexpr std::size_t text_max = 300;
  constexpr std::string_view mask = "[hidden]";
  std::size_t at = secret.empty() ? text.npos : text.find(secret);
  for (; at < text_max; at = text.find(secret, at + mask.size()))
    text.replace(at, secret.size(), mask);
  return text.substr(0, text_max);
}

}  // namespace

WallTime parse_aws_time(const std::string& text) {
  const std::optional<Timestamp> time = parse_timestamp(text);
  return time && time->unix_ms > 0 ? static_cast<WallTime>(time->unix_ms / 1000) * 1'000'000 : 0;
}

Result<ObjectListing> parse_s3_listing(std::string_view xml) {
  ObjectListing listing;
  StoredObject object;
  std::string truncated;
  bool complete = true;
  const bool parsed = walk_xml(xml, [&](std::string_view path, const std::string& text) {
    if (path == "/ListBucketResult/IsTruncated") truncated = text;
    if (path == "/ListBucketResult/NextContinuationToken") listing.next = text;
    if (path == "/ListBucketResult/Contents/Key") object.name = text;
    if (path == "/ListBucketResult/Contents/LastModified") object.modified = parse_aws_time(text);
    if (path != "/ListBucketResult/Contents") return;
    complete = complete && !object.name.empty() && object.modified != 0;
    listing.objects.push_back(std::exchange(object, {}));
  });
  if (truncated == "false") listing.next.clear();
  if (!parsed || !complete ||
      (truncated != "false" && (truncated != "true" || listing.next.empty())))
    return Error{ErrorCode::corruption, "the response is not a complete ListObjectsV2 result"};
  return listing;
}

S3Error parse_s3_error(std::string_view xml, std::string_view secret) {
  constexpr std::string_view sts_root = "/ErrorResponse";
  S3Error error;
  walk_xml(xml, [&](std::string_view path, const std::string& text) {
    if (path.starts_with(sts_root)) path.remove_prefix(sts_root.size());
    if (path == "/Error/Code") error.code = quotable(text, {});
    if (path == "/Error/Message") error.message = quotable(text, secret);
    if (path == "/Error/Region") error.region = quotable(text, {});
  });
  return error;
}

std::optional<S3Credentials> parse_sts_credentials(std::string_view xml) {
  constexpr std::string_view parent =
      "/AssumeRoleWithWebIdentityResponse/AssumeRoleWithWebIdentityResult/Credentials/";
  S3Credentials credentials;
  const bool parsed = walk_xml(xml, [&](std::string_view path, const std::string& text) {
    if (!path.starts_with(parent)) return;
    path.remove_prefix(parent.size());
    const std::string value(without_outer(text, " \t\r\n"));
    if (path == "AccessKeyId") credentials.access_key = value;
    if (path == "SecretAccessKey") credentials.secret_key = value;
    if (path == "SessionToken") credentials.session_token = value;
    if (path == "Expiration") credentials.expires = parse_aws_time(value);
  });
  if (!parsed || credentials.access_key.empty() || credentials.secret_key.empty() ||
      credentials.session_token.empty() || credentials.expires == 0)
    return std::nullopt;
  return credentials;
}

}  // namespace ouro::backup
