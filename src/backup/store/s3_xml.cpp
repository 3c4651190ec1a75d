#include "backup/store/s3_xml.hpp"

#include <expat.h>

#include <ctime>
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

/// "2026-12-25T23:33:30.000Z", in whole seconds. 0 for other text.
WallTime parse_s3_time(const std::string& text) {
  std::tm parts{};
  if (::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &parts) == nullptr) return 0;
  const std::time_t seconds = ::timegm(&parts);
  return seconds > 0 ? static_cast<WallTime>(seconds) * 1'000'000 : 0;
}

}  // namespace

Result<ObjectListing> parse_s3_listing(std::string_view xml) {
  ObjectListing listing;
  StoredObject object;
  std::string truncated;
  bool complete = true;
  const bool parsed = walk_xml(xml, [&](std::string_view path, const std::string& text) {
    if (path == "/ListBucketResult/IsTruncated") truncated = text;
    if (path == "/ListBucketResult/NextContinuationToken") listing.next = text;
    if (path == "/ListBucketResult/Contents/Key") object.name = text;
    if (path == "/ListBucketResult/Contents/LastModified") object.modified = parse_s3_time(text);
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

S3Error parse_s3_error(std::string_view xml) {
  constexpr std::size_t text_max = 300;
  S3Error error;
  walk_xml(xml, [&error](std::string_view path, const std::string& text) {
    if (path == "/Error/Code") error.code = text.substr(0, text_max);
    if (path == "/Error/Message") error.message = text.substr(0, text_max);
    if (path == "/Error/Region") error.region = text.substr(0, text_max);
  });
  return error;
}

}  // namespace ouro::backup
