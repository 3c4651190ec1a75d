// What Ouro answers over HTTP.
#pragma once

#include "api/http/respond.hpp"
#include "api/http/services.hpp"
#include "api/http/unsent.hpp"
#include "runtime/http.hpp"
#include "runtime/semaphore.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::api {

class AccessGate;
class Caller;
class CorsPolicy;
struct Match;
struct Route;

/// The REST interface for the connections of one event loop: finds the route of each request, and
/// refuses what no route wants to see.
class Handler final : public HttpHandler {
 public:
  /// Bytes of answers that may wait for their clients: as many as of requests under way.
  static constexpr std::size_t unsent_max = std::size_t{256} << 20;

  explicit Handler(Services services, std::size_t unsent = unsent_max);

  Admission admit(const HttpHead& head) override;
  Task<HttpResponse> answer(HttpRequest& request) override;
  Continuation start(HttpRequest& request, HttpResponse& response) override;
  HttpResponse refuse(unsigned status, std::string_view code, std::string_view detail) override;

  /// An answer leaves, whoever made it: it is counted, and told if it means trouble.
  void answered(const HttpHead& head, const HttpResponse& response, Duration taken);
  /// From now on clients may call the node so (Services::names).
  void set_names(std::vector<std::string> names) { services_.names = std::move(names); }
  /// From which time on an answer about data is trouble; 0: however late it comes.
  void set_slow(Duration slow) const;
  /// Without a gate every user is allowed, and without `cors` no page of another origin is. Both
  /// outlive the handler.
  void set_gate(AccessGate* gate, const CorsPolicy* cors = nullptr) {
    gate_ = gate;
    cors_ = cors;
  }
  const Unsent& unsent() const { return unsent_; }

 private:
  Asked asked(const HttpHead& head);
  OpenSpan follow(const HttpHead& head, const Route& route, Asked& asked);
  std::optional<Problem> admit_signed(const HttpRequest& request, const Caller& caller,
                                      const Asked& asked);
  std::optional<HttpResponse> refuse_access(const HttpHead& head, const Checked<Match>& match);
  Continuation answer_when_confirmed(HttpRequest& request, HttpResponse& response);
  Continuation dispatch(HttpRequest& request, HttpResponse& response, bool may_wait);

  Services services_;
  AccessGate* gate_ = nullptr;
  const CorsPolicy* cors_ = nullptr;
  LoopSemaphore unpacking_{std::size_t{128} << 20};  // bytes of decompressed request bodies
  Unsent unsent_;
};

}  // namespace ouro::api
