#include "api/keys/preconditions.hpp"

#include "tests/support/catch.hpp"

namespace preconditions_test {

using namespace ouro;
using namespace ouro::api;

namespace {

constexpr WallTime modified = 784111777'500000;  // half a second after this:
constexpr std::string_view date = "Sun, 06 Nov 1994 08:49:37 GMT";
constexpr std::string_view before = "Sun, 06 Nov 1994 08:49:36 GMT";

Precondition judged(std::string_view KvFields::*field, std::string_view value) {
  KvFields fields;
  fields.*field = value;
  return judge(fields, "ab", modified);
}

std::string part(std::string_view range, std::size_t size = 10) {
  KvFields fields;
  fields.range = range;
  const auto found = wanted_range(fields, "ab", size);
  if (!found) return "all";
  return std::to_string(found->begin) + "+" + std::to_string(found->size);
}

}  // namespace

TEST_CASE("a client hears that it has the value by tag or by date") {
  CHECK(judged(&KvFields::if_none_match, "\"ab\"") == Precondition::not_modified);
  CHECK(judged(&KvFields::if_none_match, "\"cd\"") == Precondition::serve);
  CHECK(judged(&KvFields::if_modified_since, date) == Precondition::not_modified);
  CHECK(judged(&KvFields::if_modified_since, before) == Precondition::serve);
}

TEST_CASE("a date in the future does not hide a change") {
  KvFields fields;
  fields.if_modified_since = "Mon, 07 Nov 1994 08:49:37 GMT";
  CHECK(judge(fields, "ab", modified, modified) == Precondition::serve);
  CHECK(judge(fields, "ab", modified, 2 * modified) == Precondition::not_modified);
}

TEST_CASE("a client that wants one version only is not given another") {
  CHECK(judged(&KvFields::if_match, "\"ab\"") == Precondition::serve);
  CHECK(judged(&KvFields::if_match, "\"cd\"") == Precondition::failed);
  CHECK(judged(&KvFields::if_unmodified_since, date) == Precondition::serve);
  CHECK(judged(&KvFields::if_unmodified_since, before) == Precondition::failed);
}

TEST_CASE("what is no date is no condition, and a tag is worth more than a date") {
  CHECK(judged(&KvFields::if_modified_since, "yesterday") == Precondition::serve);
  CHECK(judged(&KvFields::if_unmodified_since, "Sun, 99 Nov 1994 08:49:37 GMT") ==
        Precondition::serve);
  KvFields fields;
  fields.if_none_match = "\"cd\"";
  fields.if_modified_since = date;
  CHECK(judge(fields, "ab", modified) == Precondition::serve);
}

TEST_CASE("a range is the part of the value that there is") {
  CHECK(part("bytes=0-0") == "0+1");
  CHECK(part("bytes=3-") == "3+7");
  CHECK(part("bytes=3-99") == "3+7");
  CHECK(part("bytes=-4") == "6+4");
  CHECK(part("bytes=-99") == "0+10");
  CHECK(part("bytes=0-99999999999999999999999") == "0+10");
}

TEST_CASE("a range beyond the value has nothing") {
  CHECK(part("bytes=10-") == "0+0");
  CHECK(part("bytes=99999999999999999999999-") == "0+0");
  CHECK(part("bytes=0-", 0) == "0+0");
  CHECK(part("bytes=-0") == "10+0");
}

TEST_CASE("what is no single range of bytes gets the whole value") {
  for (const char* range : {"", "bytes=", "bytes=-", "bytes=a-b", "bytes=5-4", "bytes=0-1,3-4",
                            "lines=0-1", "bytes=1--2", "bytes=+1-2"}) {
    CAPTURE(range);
    CHECK(part(range) == "all");
  }
}

TEST_CASE("a part of another version is not asked for") {
  KvFields fields;
  fields.range = "bytes=1-2";
  fields.if_range = "\"cd\"";
  CHECK(!wanted_range(fields, "ab", 10));
  fields.if_range = "\"ab\"";
  CHECK(wanted_range(fields, "ab", 10));
  fields.if_range = "";
  CHECK(!wanted_range(fields, "ab", 10));
}

}  // namespace preconditions_test
