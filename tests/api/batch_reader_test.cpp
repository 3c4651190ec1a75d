#include "api/keys/from_json.hpp"

#include "tests/support/catch.hpp"

#include <string>
#include <vector>

namespace ouro::api::batch_reader_test {
namespace {

std::string told(const std::string& text) {
  const SharedBytes body(text);
  KeyBatch batch;
  if (const auto problem = read_batch(body, batch)) return problem->code;
  std::string items;
  for (const BatchItem& item : batch.items) {
    const KeyRequest& request = item.request;
    if (item.result.problem)
      items += item.result.problem->code;
    else
      items.append(request.name.key)
          .append("=")
          .append(request.value.view())
          .append(request.fields.context);
    items += ";";
  }
  return items;
}

std::string read(const std::string& operations, const std::string& more = "") {
  return told("{\"ops\":[" + operations + "]" + more + "}");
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
TEST_CASE("a null value is an absent one") {
  const auto put = [](const std::string& fields) {
    return read(R"({"op":"put","bucket":"b","key":"k")" + fields + "}");
  };
  CHECK(put(R"(,"value":null)") == put(R"(,"value":"")"));
  CHECK(put(R"(,"value_base64":null)") == put(""));
  CHECK(put(R"(,"value":null,"value_base64":"AA==")") == put(R"(,"value_base64":"AA==")"));
}

TEST_CASE("decoded texts outlive the members and operations after them") {
  CHECK(read(R"({"context":"c\/1","v\u0061lue":"\"\u00fc","op":"put","key_base64":"YWI\/"},)"
             R"({"op":"put","context":"c\/2","key":7,"value_base64":""})") == "ab?=\"üc/1;7=c/2;");
}

TEST_CASE("a repeated field is a fault of its operation, and a second list one of the batch") {
  CHECK(read(R"({"op":"put","ttl":1,"ttl":2},{"op":"get","key":"k"})") == "repeated_field;k=;");
  CHECK(read("{}", R"(,"ops":[{}])") == "bad_body");
  CHECK(read(R"({"op":"get","key":"k"})", R"(,"ops":[ ])") == "k=;");
}

TEST_CASE("an unknown list beside the operations adds none") {
  for (const std::string& document : documents) {
    CAPTURE(document);
    CHECK(read(document) == read(document, R"(,"more":[{"op":"get"}])"));
  }
}

TEST_CASE("a batch that is cut short anywhere is none") {
  for (const std::string& document : documents) {
    const std::string whole = "{\"ops\":[" + document + "]}";
    for (std::size_t size = 0; size < whole.size(); ++size)
      CHECK(told(whole.substr(0, size)) == "bad_body");
  }
}

TEST_CASE("long values are parts of the body") {
  const std::string value(5000, 'v');
  const SharedBytes body("{\"ops\":[{\"op\":\"put\",\"bucket\":\"b\",\"key\":\"k\",\"value\":\"" +
                         value + "\"}]}");
  KeyBatch batch;
  REQUIRE_FALSE(read_batch(body, batch));
  CHECK(batch.items.at(0).request.value.view() == value);
  CHECK(batch.items.at(0).request.value.view().data() > body.view().data());
  CHECK(batch.items.at(0).request.value.view().data() < body.view().data() + body.size());
}

}  // namespace
}  // namespace ouro::api::batch_reader_test
