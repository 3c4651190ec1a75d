// HTTP as values: what the API layer sees. Sockets and parsing are behind it, in net/.
#pragma once

#include "base/result.hpp"
#include "base/shared_bytes.hpp"
#include "base/work_class.hpp"
#include "runtime/clock.hpp"
#include "runtime/http_fields.hpp"
#include "runtime/task.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro {

enum class HttpMethod : std::uint8_t { get, head, put, post, del, options, patch, other };

/// The other end of a connection.
struct HttpPeer {
  std::string address;  ///< "10.0.0.7:51234"
  bool tls = false;
  /// The common name of the verified client certificate; empty if there is none. The server closes
  /// the connection when that certificate expires or its CA is no longer trusted.
  std::string certificate_name{};
  /// Its subject alternative names, as "URI:..." and "DNS:..." in lower case. Neither these nor the
  /// common name are set for a node's certificate.
  std::vector<std::string> certificate_sans{};
  std::string certificate_key{};  ///< The fingerprint of its public key.
};

/// What a handler keeps about a connection from one request to the next.
struct HttpHandlerState {
  /// Of the admitted request. Its body waits for memory in this class.
  WorkClass work_class = WorkClass::none;
};

/// A request's line and header fields, all views of the connection's buffer. Valid until the
/// handler's task has ended.
struct HttpHead {
  HttpMethod method = HttpMethod::other;
  std::string_view method_name;
  std::string_view target;  ///< As sent: path and query, percent-encoded.
  std::vector<std::pair<std::string_view, std::string_view>>
      fields;                        ///< Names as sent, values trimmed.
  std::uint64_t content_length = 0;  ///< 0 if chunked or absent.
  bool chunked = false;
  bool has_content_length = false;
  bool version_1_0 = false;
  /// What the handler found for the request in admit(), so that it looks once only.
  const void* route = nullptr;
  /// Set by the server before admit(). Null if the request did not come through a socket.
  const HttpPeer* peer = nullptr;
  /// Set and used by the handler alone.
  mutable std::shared_ptr<HttpHandlerState> handler_state{};

  /// The first value of a field, by its name in any case; null data if it is absent.
  std::string_view field(std::string_view name) const;
};

struct HttpRequest {
  HttpHead head;
  SharedBytes body;
  Instant received;  ///< When the last byte of the head was read.
  /// Only for requests that wait for events: signaled when the client has closed its connection.
  std::stop_token client_gone{};
  /// Whether the client has closed its side of the connection. It may still read, as netcat does.
  /// Each call is a system call. Empty if the request did not come through a socket.
  std::function<bool()> has_hung_up{};
};

/// Why a body that is still being made is not wanted any more.
enum class HttpStop : std::uint8_t {
  client_gone,  ///< Nobody hears what else is said.
  shutdown,     ///< The server ends: last words are heard, if they come soon.
};

/// A body that is made while it is sent: a scan, a stream of events.
///
/// It is asked for a piece when the piece before has left, so a slow client slows its source down
/// and nothing piles up in between. All calls come from the event loop of the connection. It must
/// not use the request, which is gone by then.
class HttpBodySource {
 public:
  virtual ~HttpBodySource() = default;

  /// The next piece; an empty one ends the body. May wait for as long as there is nothing to say.
  /// An error cuts the connection: so the client sees that the body is not whole.
  virtual Task<Result<SharedBytes>> next() = 0;

  /// Comes at most once for each reason, also while next() waits, which must then return soon.
  /// After client_gone its answer is dropped and next() is not called again.
  virtual void stop(HttpStop reason) = 0;
};

struct HttpResponse {
  unsigned status = 200;
  HttpFields fields;  ///< Without Content-Length, Date, Connection.
  /// More fields, as they go over the wire: "Name: value\r\n" each, of static storage. For those
  /// that every answer has, which then cost nothing to make.
  std::string_view fixed_fields{};
  SharedBytes body;
  bool close = false;  ///< Close the connection after this response.
  /// For answers to HEAD: the Content-Length to announce instead of body.size(), with an empty
  /// body.
  std::uint64_t head_content_length = 0;
  /// Makes the body in place of `body`; its length is not announced.
  std::shared_ptr<HttpBodySource> stream{};
  std::uint64_t uncompressed_size = 0;  ///< Of `body`; 0 unless it was compressed.

  void set(std::string_view name, std::string_view value) { fields.add(name, value); }
};

/// Answers requests. Called on the event loop of the connection.
class HttpHandler {
 public:
  virtual ~HttpHandler() = default;

  /// Bodies up to this size never wait for memory: the number of connections bounds them.
  static constexpr std::uint64_t small_body = 16 << 10;

  /// Looks at the head before the body is read. A response with status 0 means "go on, with at most
  /// `body_size_max` bytes of body" (more is answered 413 through refuse()); any other is sent at
  /// once and, if a body was announced, the connection is closed.
  struct Admission {
    HttpResponse refusal{.status = 0,
                         .fields = {},
                         .fixed_fields = {},
                         .body = {},
                         .close = false,
                         .head_content_length = 0};
    std::uint64_t body_size_max = 0;
    const void* route = nullptr;  ///< For HttpHead::route.
    /// Memory that the handler needs in addition to the body, to decompress it.
    std::uint64_t body_expansion = 0;
    /// Counted from HttpRequest::received. It limits how long a large body waits for memory.
    Duration timeout = std::chrono::seconds(5);
  };
  virtual Admission admit(const HttpHead& head) = 0;

  /// The answer to a whole request. `request` lives until the task has ended.
  virtual Task<HttpResponse> answer(HttpRequest& request) = 0;

  /// The same, as the server calls it. A handler that can respond without waiting overrides this,
  /// and implements answer() with answer_by_start().
  virtual Continuation start(HttpRequest& request, HttpResponse& response);

  /// The answer to what could not be read as a request, or was too large or too slow: `status` and
  /// a sentence that says what was wrong. The connection is closed after it.
  virtual HttpResponse refuse(unsigned status, std::string_view code, std::string_view detail) = 0;

 protected:
  Task<HttpResponse> answer_by_start(HttpRequest& request);
};

/// Writes the result of `answer` to `response`.
Continuation respond_later(Task<HttpResponse> answer, HttpResponse& response);

}  // namespace ouro
