#include "net/http/http_handshakes.hpp"

#include "net/tls/tls_endpoint.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

namespace ouro::net {

struct HttpHandshakes::Entry {
  explicit Entry(Stream::Socket socket) : stream(std::move(socket)) {}

  Stream stream;
  Entries::iterator position;
  std::string address;  // set once it is known to use TLS
  Instant deadline{};
  std::optional<Instant> started{};
  bool silent = true;
  bool removed = false;  // its pending operation must not touch the owner any more
};

HttpHandshakes::HttpHandshakes(const HttpServerOptions& options, Clock& clock, Done done)
    : options_(options), clock_(clock), done_(std::move(done)) {}

HttpHandshakes::~HttpHandshakes() { close(); }

void HttpHandshakes::add(Stream::Socket socket) {
  const auto entry = std::make_shared<Entry>(std::move(socket));
  entry->position = all_.insert(all_.end(), entry);
  // A plain client may connect long before its first request.
  entry->deadline = clock_.now() +
                    (options_.tls->required() ? options_.handshake_timeout : options_.idle_timeout);
  Stream::IoError ignored;
  entry->stream.socket().set_option(asio::ip::tcp::no_delay(true), ignored);
  entry->stream.async_detect_tls([this, entry](const Stream::IoError& error, bool tls) {
    if (entry->removed) return;
    if (error) return drop(*entry, "");
    on_first_byte(entry, tls);
  });
}

void HttpHandshakes::on_first_byte(const std::shared_ptr<Entry>& entry, bool tls) {
  entry->silent = false;
  if (!tls) return complete(*entry);
  entry->address = entry->stream.remote_address();
  entry->deadline = clock_.now() + options_.handshake_timeout;
  waiting_.push_back(entry);
  start_waiting();
}

void HttpHandshakes::start_waiting() {
  if (std::exchange(starting_, true)) return;
  while (running_ < options_.handshakes_max && !waiting_.empty()) {
    const std::shared_ptr<Entry> entry = waiting_.front().lock();
    waiting_.pop_front();
    if (!entry || entry->removed) continue;
    entry->started = clock_.now();
    ++running_;
    entry->stream.async_handshake(options_.tls->context(), TlsSide::server,
                                  [this, entry](const Stream::IoError& error) {
                                    if (entry->removed) return;
                                    if (error)
                                      drop(*entry, entry->stream.describe(error));
                                    else
                                      complete(*entry);
                                    start_waiting();
                                  });
  }
  starting_ = false;
}

void HttpHandshakes::remove(Entry& entry) {
  entry.removed = true;
  if (entry.started) --running_;
  all_.erase(entry.position);
}

void HttpHandshakes::complete(Entry& entry) {
  remove(entry);
  done_(&entry.stream);
}

// A connection that sent nothing is a port check, not a failed handshake.
void HttpHandshakes::drop(Entry& entry, const std::string& why) {
  if (!entry.silent) options_.tls->note_failure(entry.address, why);
  entry.stream.close();
  remove(entry);
  done_(nullptr);
}

void HttpHandshakes::sweep(Instant now) {
  std::size_t wanted = waiting_.size();
  const std::vector<std::shared_ptr<Entry>> entries(all_.begin(), all_.end());
  for (const std::shared_ptr<Entry>& entry : entries) {
    const bool stalls = entry->started && now - *entry->started >= options_.handshake_timeout / 5;
    if (now < entry->deadline && !(stalls && wanted > 0)) continue;
    if (entry->started && wanted > 0) --wanted;
    drop(*entry, "the handshake took too long");
  }
  start_waiting();
}

void HttpHandshakes::expire_silent_at(Instant deadline) {
  for (const std::shared_ptr<Entry>& entry : all_)
    if (entry->silent) entry->deadline = std::min(entry->deadline, deadline);
}

void HttpHandshakes::close() {
  while (!all_.empty()) {
    const std::shared_ptr<Entry> entry = all_.front();
    entry->stream.close();
    remove(*entry);
  }
  waiting_.clear();
}

}  // namespace ouro::net
