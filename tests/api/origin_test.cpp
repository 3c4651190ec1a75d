#include "api/http/origin.hpp"

#include "tests/api/fake_administration.hpp"
#include "tests/support/fixed_metadata.hpp"

namespace origin_test {

using namespace ouro;
using namespace ouro::api;

namespace {

using Fields = std::vector<std::pair<std::string_view, std::string_view>>;

std::string refused(Fields fields, std::vector<std::string> names = {},
                    HttpMethod method = HttpMethod::get) {
  static const cluster::View view = cluster::first_view(three_settings());
  HttpHead head;
  head.method = method;
  head.fields = std::move(fields);
  const auto problem = problem_with_origin(head, view, names);
  return problem ? problem->code : "";
}

}  // namespace

TEST_CASE("a node goes by its address, localhost, members' hosts and the names it was given") {
  for (const char* host : {"127.0.0.1:7070", "10.9.8.7", "[::1]:7070", "localhost:7070",
                           "LOCALHOST", "n1.localhost:80", "10.0.0.1:7070"}) {
    CAPTURE(host);
    CHECK(refused({{"Host", host}}).empty());
  }
  CHECK(refused({{"Host", "db.example:7070"}}) == "foreign_host");
  CHECK(refused({{"Host", "db.example:7070"}}, {"db.example"}).empty());
  CHECK(refused({{"Host", "db.example:7070"}}, {"*"}).empty());
  CHECK(refused({}).empty());  // HTTP/1.0: no browser
}

TEST_CASE("a name that was made to point here is no name of this node") {
  for (const char* host : {"evil.example:7070", "127.0.0.1.evil.example", "localhost.evil.example",
                           "evillocalhost", "1.evil", ".localhost"}) {
    CAPTURE(host);
    CHECK(refused({{"Host", host}}) == "foreign_host");
  }
}

TEST_CASE("a page of another origin neither reads nor changes anything") {
  const std::pair<std::string_view, std::string_view> host{"Host", "localhost:7070"};
  CHECK(refused({host, {"Origin", "http://evil.example"}}) == "foreign_origin");
  CHECK(refused({host, {"Origin", "null"}}) == "foreign_origin");
  CHECK(refused({host, {"Origin", "http://localhost:8080"}}) == "foreign_origin");
  CHECK(refused({host, {"Sec-Fetch-Site", "cross-site"}}) == "foreign_origin");
  CHECK(refused({host, {"Sec-Fetch-Site", "same-site"}}) == "foreign_origin");
}

TEST_CASE("the node's own page, and those of other members, may do what programs may") {
  const std::pair<std::string_view, std::string_view> host{"Host", "localhost:7070"};
  CHECK(refused({host, {"Origin", "http://localhost:7070"}}).empty());
  CHECK(refused({host, {"Sec-Fetch-Site", "same-origin"}}).empty());
  CHECK(refused({host, {"Sec-Fetch-Site", "none"}}).empty());
  CHECK(refused({host, {"Origin", "http://10.0.0.1:7071"}, {"Sec-Fetch-Site", "cross-site"}})
            .empty());
}

TEST_CASE("a person may follow a link from elsewhere, a frame and a form may not") {
  const auto visit = [](std::string_view destination, HttpMethod method) {
    return refused({{"Host", "localhost:7070"},
                    {"Sec-Fetch-Site", "cross-site"},
                    {"Sec-Fetch-Mode", "navigate"},
                    {"Sec-Fetch-Dest", destination}},
                   {}, method);
  };
  CHECK(visit("document", HttpMethod::get).empty());
  CHECK(visit("iframe", HttpMethod::get) == "foreign_origin");
  CHECK(visit("document", HttpMethod::post) == "foreign_origin");
}

TEST_CASE("the node's page may write through a proxy that changes Host, under a known name only") {
  const auto write = [](std::string_view origin, std::string_view site, const char* name) {
    Fields fields{{"Host", "127.0.0.1:7070"}, {"Origin", origin}};
    if (!site.empty()) fields.emplace_back("Sec-Fetch-Site", site);
    return refused(fields, {name}, HttpMethod::put);
  };
  CHECK(write("https://db.example:8443", "same-origin", "db.example").empty());
  CHECK(write("https://db.example", "same-origin", "*").empty());
  CHECK(write("http://localhost:8080", "same-origin", "other").empty());
  CHECK(write("http://db.example:8080", "", "db.example").empty());
  CHECK(write("https://rebound.example", "same-origin", "db.example") == "foreign_origin");
  CHECK(write("https://db.example:9000", "same-site", "db.example") == "foreign_origin");
  CHECK(write("http://evil.example", "", "*") == "foreign_origin");
  CHECK(write("http://10.6.6.6", "", "db.example") == "foreign_origin");
}

}  // namespace origin_test
