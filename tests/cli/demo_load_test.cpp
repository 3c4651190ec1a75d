#include "cli/demo/demo_load.hpp"
#include "tests/support/catch.hpp"

#include <nlohmann/json.hpp>

#include <map>
#include <set>
#include <string>

namespace demo_load_test {

using namespace ouro::cli;

TEST_CASE("a shop is filled before people come") {
  Shop shop(1);
  std::set<std::string> filled;
  for (std::uint64_t i = 0; i < Shop::products; ++i) {
    const Shop::Request request = shop.next();
    CHECK(request.method == "PUT");
    CHECK(nlohmann::json::parse(request.body).contains("price"));
    filled.insert(request.target);
  }
  CHECK(filled.size() == Shop::products);
  CHECK(shop.next().method.size() > 0);
}

TEST_CASE("people look more than they change, and do a bit of everything") {
  Shop shop(1);
  std::map<std::string, int> methods;
  int carts = 0, lists = 0;
  for (int i = 0; i < 10'000; ++i) {
    const Shop::Request request = shop.next();
    ++methods[request.method];
    carts += request.cart.empty() ? 0 : 1;
    lists += request.target.find("limit=") != std::string::npos ? 1 : 0;
    if (!request.body.empty()) CHECK(nlohmann::json::accept(request.body));
  }
  CHECK(methods["GET"] > 2 * methods["PUT"]);
  CHECK(methods["PUT"] > 1000);
  CHECK(methods["DELETE"] > 50);
  CHECK(carts > 500);
  CHECK(lists > 20);
}

}  // namespace demo_load_test
