#include "api/data/batch_json.hpp"

#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::api::batch_reader_test {
namespace {

std::string told(const Checked<std::vector<BatchItem>>& items) {
  if (!items) return items.error().code;
  std::string text;
  for (const BatchItem& item : *items) {
    text += std::to_string(static_cast<int>(item.method)) + "|" + target_of(item) + "|" +
            std::string(item.value.view()) + "|" + (item.problem ? item.problem->detail : "");
    for (const auto& [name, value] : item.fields) text += "|" + name + "=" + value;
    text += "\n";
  }
  return text;
}

std::string read(const std::string& operations, const std::string& more = "") {
  return told(read_batch(SharedBytes("{\"ops\":[" + operations + "]" + more + "}")));
}

const std::vector<std::string> documents{
    R"({"op":"put","bucket":"b","key":"k","value":"plain"})",
    R"( { "op" : "put" , "bucket":"b","key":"k" , "value": "", "w":2 , "ttl":0})",
    R"({"op":"put","bucket":"b","key":"a\"b\\c\/d\n","value":"{\"name\":\"x\",\"list\":[1,2]}\t"})",
    R"({"op":"put","bucket":"b","key":"\u00fc","value":"ü€"},{"op":"get","bucket":"b","key":"k"})",
    R"({"op":"get","bucket":"b","key_base64":"/w=="},{"op":"delete","bucket":"b","key":"k","w":7})",
    R"({"op":"put","bucket":"b","key":"k","value_base64":"!","content_type":"a/b","colour":"red"})",
    R"({"op":"put","bucket":"b","key":"k","meta":{"a":"b"},"context":null})",
    R"({"bucket":"b"},7,{},[{}],{"op":"put","w":1.5},{"op":"put","w":-1},{"op":"put","key":true})",
    R"({"op":"put","bucket":"b","key":"k","w":01})",
    R"({"op":"put",})",
    R"({"op":"put"}})",
    ""};

// Go's encoding/json, for one, writes an empty byte slice as null.
TEST_CASE("a null value is an absent one, as in release 0.1.0") {
  const auto put = [](const std::string& fields) {
    return read(R"({"op":"put","bucket":"b","key":"k")" + fields + "}");
  };
  CHECK(put(R"(,"value":null)") == put(R"(,"value":"")"));
  CHECK(put(R"(,"value_base64":null)") == put(""));
  CHECK(put(R"(,"value":null,"value_base64":"AA==")") == put(R"(,"value_base64":"AA==")"));
}

TEST_CASE("a plain batch is read as the parser reads it") {
  for (const std::string& document : documents) {
    CAPTURE(document);
    // Another member is for the parser.
    CHECK(read(document) == read(document, R"(,"more":null)"));
  }
}

TEST_CASE("a batch that is cut short anywhere is none") {
  for (const std::string& document : documents) {
    const std::string whole = "{\"ops\":[" + document + "]}";
    for (std::size_t size = 0; size < whole.size(); ++size)
      CHECK(told(read_batch(SharedBytes(whole.substr(0, size)))) == "bad_body");
  }
}

TEST_CASE("long values are parts of the body") {
  const std::string value(5000, 'v');
  const SharedBytes body("{\"ops\":[{\"op\":\"put\",\"bucket\":\"b\",\"key\":\"k\",\"value\":\"" +
                         value + "\"}]}");
  const auto items = read_batch(body);
  REQUIRE(items.has_value());
  CHECK(items->at(0).value.view() == value);
  CHECK(items->at(0).value.view().data() > body.view().data());
  CHECK(items->at(0).value.view().data() < body.view().data() + body.size());
}

}  // namespace
}  // namespace ouro::api::batch_reader_test
