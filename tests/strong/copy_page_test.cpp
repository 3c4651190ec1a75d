// Pages of a first copy, and the changes that are replayed on them.
#include "strong/model/copy_page.hpp"

#include "tests/support/catch.hpp"

namespace ouro::strong::copy_page_test {

CopyPage page_with_b_and_d(bool more) {
  return {Page{{{"b", {.etag = 1}}, {"d", {.etag = 2}}}, more}, true, 0};
}

std::string versions_in(const CopyPage& page) {
  std::vector<Change> puts;
  page.append_to(puts);
  std::string text;
  for (const Change& put : puts) text.append(put.key).append(std::to_string(put.etag));
  return text;
}

TEST_CASE("a page of a copy takes the changes of its range") {
  for (const bool more : {true, false}) {
    CopyPage page = page_with_b_and_d(more);
    page.replay({"a", true, 3});
    page.replay({"b", false});
    page.replay({"d", true, 4});
    page.replay({"e", true, 5});
    CHECK(versions_in(page) == (more ? "a3d4" : "a3d4e5"));
    CHECK(page.end().has_value() == more);
  }
}

TEST_CASE("a page of a copy that grows too large leaves its last keys to the next") {
  CopyPage page = page_with_b_and_d(false);
  page.replay(
      {"c", true, 3, "", EventValue{"", SharedBytes(std::string(CopyPage::bytes_max, 'v'))}});
  page.replay({"c", false});
  page.replay({"e", true, 4});
  CHECK(versions_in(page) == "b1");
  CHECK(page.end().value_or("") == "d");
}

}  // namespace ouro::strong::copy_page_test
