// Accepted HTTP connections whose TLS handshake is not complete, bounded in time and number.
#pragma once

#include "net/http/http_server.hpp"
#include "net/tls/stream.hpp"

#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <memory>

namespace ouro::net {

/// At most HttpServerOptions::handshakes_max handshakes run at once, and the others wait their
/// turn. While some wait, a handshake that stalls is closed early, so that slow clients cannot
/// occupy every slot. For use on the server's loop only.
class HttpHandshakes {
 public:
  /// Receives each connection that completed its handshake or does not use TLS. Null: one ended.
  using Done = std::function<void(Stream*)>;

  /// `options` and `clock` outlive it.
  HttpHandshakes(const HttpServerOptions& options, Clock& clock, Done done);
  ~HttpHandshakes();

  void add(Stream::Socket socket);
  std::size_t size() const { return all_.size(); }

  /// Closes those that are too slow.
  void sweep(Instant now);
  /// Closes those that have sent nothing by `deadline`.
  void expire_silent_at(Instant deadline);
  void close();

 private:
  struct Entry;
  using Entries = std::list<std::shared_ptr<Entry>>;

  void on_first_byte(const std::shared_ptr<Entry>& entry, bool tls);
  void start_waiting();
  void complete(Entry& entry);
  void drop(Entry& entry, const std::string& why);
  void remove(Entry& entry);

  const HttpServerOptions& options_;
  Clock& clock_;
  Done done_;
  Entries all_;
  std::deque<std::weak_ptr<Entry>> waiting_;
  std::size_t running_ = 0;
  bool starting_ = false;  // start_waiting() is on the stack
};

}  // namespace ouro::net
