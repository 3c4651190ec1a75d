#include "runtime/http.hpp"

#include "runtime/coroutine.hpp"

#include <algorithm>

namespace ouro {
namespace {

char lower(char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c; }

bool same_name(std::string_view a, std::string_view b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(),
                    [](char x, char y) { return lower(x) == lower(y); });
}

}  // namespace

std::string_view HttpHead::field(std::string_view name) const {
  for (const auto& [field_name, value] : fields)
    if (same_name(field_name, name)) return value;
  return {};
}

Continuation HttpHandler::start(HttpRequest& request, HttpResponse& response) {
  return respond_later(answer(request), response);
}

Task<HttpResponse> HttpHandler::answer_by_start(HttpRequest& request) {
  HttpResponse response;
  Continuation rest = start(request, response);
  if (rest.valid()) co_await std::move(rest);
  co_return response;
}

Continuation respond_later(Task<HttpResponse> answer, HttpResponse& response) {
  response = co_await std::move(answer);
}

}  // namespace ouro
