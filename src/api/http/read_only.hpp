// How does a node let its clients look, but change nothing?
#pragma once

#include "runtime/http.hpp"

#include <atomic>

namespace ouro::api {

/// A door before another handler. While `closed` is true, whatever could change something is
/// refused before its body is read (403 read_only), and answers say so with "Ouro-Access: read", by
/// which the dashboard knows to leave its buttons out. Other members' doors are their own. Borrows
/// both; any thread may change `closed`.
class ReadOnly final : public HttpHandler {
 public:
  ReadOnly(HttpHandler& inner, const std::atomic<bool>& closed) : inner_(inner), closed_(closed) {}

  Admission admit(const HttpHead& head) override;
  Task<HttpResponse> answer(HttpRequest& request) override;
  Continuation start(HttpRequest& request, HttpResponse& response) override;
  HttpResponse refuse(unsigned status, std::string_view code, std::string_view detail) override {
    return inner_.refuse(status, code, detail);
  }

 private:
  HttpHandler& inner_;
  const std::atomic<bool>& closed_;
};

}  // namespace ouro::api
