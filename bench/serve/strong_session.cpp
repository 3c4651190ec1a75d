#include "bench/serve/sessions.hpp"

#include <utility>

namespace ouro::bench {
namespace {

/// The text between `before` and the next quotation mark; empty if there is none.
std::string quoted_after(std::string_view text, std::string_view before) {
  const std::size_t at = text.find(before);
  if (at == std::string_view::npos) return {};
  text.remove_prefix(at + before.size());
  return std::string(text.substr(0, text.find('"')));
}

void put_http(std::string& out, const std::string& method_and_path, std::string_view body,
              const std::string& fields = {}) {
  out += method_and_path + " HTTP/1.1\r\nHost: localhost\r\n" + fields +
         "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n";
  out += body;
}

}  // namespace

void StrongSession::ask(const client::Operation& operation, std::string& out) {
  if (form_.pattern == Pattern::lock) {
    if (!lease_.empty()) return acquire(out);
    step_ = LockStep::lease;
    return put_http(out, "POST /v1/leases/bench",
                    R"({"ttl":)" + std::to_string(lease_seconds) + "}");
  }
  if (form_.pattern == Pattern::compare_and_set)
    return put_http(out, "PUT /v1/kv/bench/" + client::load_key(own_key_), next_value(),
                    etag_.empty() ? "" : "If-Match: \"" + etag_ + "\"\r\n");
  std::string body = R"({"then":[)";
  for (unsigned i = 0; i < form_.batch; ++i)
    body.append(i == 0 ? "" : ",")
        .append(R"({"op":"put","key":")")
        .append(client::load_key(operation.key + i))
        .append(R"(","value":")")
        .append(next_value())
        .append("\"}");
  put_http(out, "POST /v1/txn/bench", body + "]}");
}

void StrongSession::acquire(std::string& out) {
  step_ = LockStep::acquire;
  put_http(out, "POST /v1/locks/bench/lock", R"({"lease":")" + lease_ + R"(","wait":4})");
}

client::Session::Taken StrongSession::take(std::string_view in, std::string& out) {
  const client::HttpExtent extent = client::http_extent(in);
  Taken taken{
      .bytes = extent.bytes, .status = extent.status, .broken = extent.broken || extent.closes};
  if (extent.bytes == 0) return taken;
  const std::string_view response = in.substr(0, extent.bytes);
  taken.ok = extent.status / 100 == 2;
  if (form_.pattern == Pattern::compare_and_set) {
    etag_ = quoted_after(response, "\r\nETag: \"");
    taken.ok = taken.ok && !etag_.empty();
  }
  taken.answered = !taken.ok || form_.pattern != Pattern::lock || step_ == LockStep::release;
  if (taken.answered) return taken;
  if (step_ == LockStep::lease) lease_ = quoted_after(response, R"("lease":")");
  if (step_ == LockStep::lease || extent.status == 202) {
    acquire(out);
  } else {
    step_ = LockStep::release;
    put_http(out, "DELETE /v1/locks/bench/lock?token=" + quoted_after(response, R"("token":")"),
             "");
  }
  return taken;
}

}  // namespace ouro::bench
