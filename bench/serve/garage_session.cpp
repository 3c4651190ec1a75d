#include "bench/serve/garage_session.hpp"

#include "base/random.hpp"
#include "base/sha256.hpp"
#include "base/text.hpp"

#include <array>
#include <cstdint>
#include <ctime>
#include <utility>

namespace ouro::bench {

GarageSession::GarageSession(Form form, const std::string& service)
    : form_(std::move(form)), is_k2v_(service == "k2v"), signing_key_("AWS4" + form_.token) {
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  std::array<char, 32> text{};
  time_.assign(text.data(),
               std::strftime(text.data(), text.size(), "%Y%m%dT%H%M%SZ", ::gmtime_r(&now, &parts)));
  for (const std::string& part :
       {time_.substr(0, 8), std::string("garage"), service, std::string("aws4_request")}) {
    scope_.append(scope_.empty() ? "" : "/").append(part);
    signing_key_ = view_of(hmac_sha256(signing_key_, part));
  }
}

void GarageSession::ask(const client::Operation& operation, std::string& out) {
  static std::uint64_t updates = 0;
  reads_ = operation.action == client::Action::read;
  const std::string method = reads_ ? "GET" : "PUT";
  const std::string path = "/bench/" + client::load_key(operation.key);
  std::string query = is_k2v_ ? "sort_key=v" : "";
  // Without the causality token of a read, an overwrite would add a sibling.
  if (is_k2v_ && operation.action == client::Action::update) query += std::to_string(++updates);
  const auto headers = [this](const std::string& end) {
    return "host:localhost" + end + "x-amz-content-sha256:UNSIGNED-PAYLOAD" + end +
           "x-amz-date:" + time_ + end;
  };
  const std::string names = "host;x-amz-content-sha256;x-amz-date";
  const std::string canonical = method + "\n" + path + "\n" + query + "\n" + headers("\n") + "\n" +
                                names + "\nUNSIGNED-PAYLOAD";
  const std::string signed_text =
      "AWS4-HMAC-SHA256\n" + time_ + "\n" + scope_ + "\n" + to_hex(view_of(sha256(canonical)));
  out += method + " " + path + (is_k2v_ ? "?" : "") + query + " HTTP/1.1\r\n" + headers("\r\n") +
         "Accept: application/octet-stream\r\nAuthorization: AWS4-HMAC-SHA256 Credential=" +
         garage_key_id + "/" + scope_ + ", SignedHeaders=" + names +
         ", Signature=" + to_hex(view_of(hmac_sha256(signing_key_, signed_text)));
  if (!reads_) out += "\r\nContent-Length: " + std::to_string(form_.size);
  out += "\r\n\r\n";
  if (reads_) return;
  if (operation.action != client::Action::insert) {
    out += next_value(form_.size);
    return;
  }
  // A load may be repeated, and K2V rejects the read of a key with different concurrent values.
  SeededRandom random(operation.key);
  for (std::size_t at = 0; at < form_.size; ++at) out += static_cast<char>(random.next());
}

client::Session::Taken GarageSession::take(std::string_view in, std::string& /*out*/) {
  const client::HttpExtent extent = client::http_extent(in);
  return {.bytes = extent.bytes,
          .answered = extent.bytes > 0,
          .ok = extent.status / 100 == 2 && (!reads_ || extent.bytes > form_.size),
          .status = extent.status,
          .broken = extent.broken || extent.closes};
}

}  // namespace ouro::bench
