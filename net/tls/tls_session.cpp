#include "net/tls/tls_session.hpp"

#include "base/check.hpp"
#include "net/tls/openssl.hpp"

#include <openssl/err.h>

#include <algorithm>
#include <cstring>
#include <utility>

namespace ouro::net {
namespace {

// The input buffer is large only while data arrives in bulk, so idle connections stay small.
constexpr std::size_t tls_input_small = 8 << 10;
constexpr std::size_t tls_input_large = 64 << 10;
constexpr std::size_t tls_output_kept = 20 << 10;

}  // namespace

struct TlsSession::Transport {
  static int read(BIO* bio, char* target, std::size_t size, std::size_t* count) {
    TlsSession& session = *static_cast<TlsSession*>(BIO_get_data(bio));
    *count = std::min(size, session.input_end_ - session.input_begin_);
    BIO_clear_retry_flags(bio);
    if (*count == 0) {
      session.starved_ = true;
      BIO_set_retry_read(bio);
      return 0;
    }
    std::memcpy(target, session.input_.get() + session.input_begin_, *count);
    session.input_begin_ += *count;
    return 1;
  }

  static int write(BIO* bio, const char* bytes, std::size_t size, std::size_t* count) {
    TlsSession& session = *static_cast<TlsSession*>(BIO_get_data(bio));
    BIO_clear_retry_flags(bio);
    if (session.output_.size() > output_max) return 0;
    session.output_.append(bytes, size);
    *count = size;
    return 1;
  }

  static long control(BIO* /*bio*/, int command, long /*number*/, void* /*pointer*/) {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  }

  static const BIO_METHOD* method() {
    static const BIO_METHOD* const shared = [] {
      BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "ouro");
      check(made != nullptr);
      BIO_meth_set_read_ex(made, read);
      BIO_meth_set_write_ex(made, write);
      BIO_meth_set_ctrl(made, control);
      return made;
    }();
    return shared;
  }
};

TlsSession::TlsSession(std::shared_ptr<const TlsContext> context, TlsSide side)
    : context_(std::move(context)),
      verified_with_(context_),
      ssl_(context_->new_connection()),
      key_lifetime_(key_lifetime(context_->use())) {
  BIO* const bio = BIO_new(Transport::method());
  check(ssl_ != nullptr && bio != nullptr);
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  if (side == TlsSide::server)
    SSL_set_accept_state(ssl_);
  else
    SSL_set_connect_state(ssl_);
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

bool TlsSession::still_trusts_client(const std::shared_ptr<const TlsContext>& current,
                                     std::int64_t now) {
  if (!identity_) return true;
  if (now > identity_->not_after) return false;
  if (current == verified_with_) return true;
  if (!current->has_same_trust(*verified_with_) && !current->accepts_client_of(ssl_)) return false;
  verified_with_ = current;
  return true;
}

std::span<char> TlsSession::input_space() {
  check(input_begin_ == input_end_);
  const std::size_t wanted = input_end_ >= tls_input_small ? tls_input_large : tls_input_small;
  if (wanted != input_capacity_) input_ = std::make_unique_for_overwrite<char[]>(wanted);
  input_capacity_ = wanted;
  input_begin_ = input_end_ = 0;
  return {input_.get(), input_capacity_};
}

void TlsSession::received(std::size_t count) {
  input_end_ = count;
  if (count > 0 && !std::exchange(heard_any_, true)) heard_tls_ = begins_tls(input_[0]);
}

bool TlsSession::has_input() const {
  return input_begin_ < input_end_ || SSL_has_pending(ssl_) == 1;
}

// SSL_get_error() is not used: it needs an empty error queue, which would cost a call per record.
void TlsSession::on_stall() {
  if (std::exchange(starved_, false)) return;
  const bool alerted = ERR_GET_LIB(ERR_peek_last_error()) == ERR_LIB_SSL;
  if (state_ == State::open && !alerted && (SSL_get_shutdown(ssl_) & SSL_RECEIVED_SHUTDOWN) != 0) {
    state_ = State::closed;
    return;
  }
  state_ = State::failed;
  failure_ = openssl::take_error();
  if (const long result = SSL_get_verify_result(ssl_); result != X509_V_OK)
    failure_ = "the certificate of the other side was rejected: " + verification_error_text(result);
}

void TlsSession::handshake() {
  if (state_ != State::handshaking) return;
  ERR_clear_error();
  starved_ = false;
  if (SSL_do_handshake(ssl_) != 1) return on_stall();
  state_ = State::open;
  identity_ = context_->identity_of(ssl_);
}

std::size_t TlsSession::read(std::span<char> target) {
  std::size_t total = 0;
  while (state_ == State::open && total < target.size() &&
         (input_begin_ < input_end_ || SSL_pending(ssl_) > 0)) {
    std::size_t count = 0;
    starved_ = false;
    if (SSL_read_ex(ssl_, target.data() + total, target.size() - total, &count) != 1) {
      on_stall();
      break;
    }
    total += count;
  }
  read_under_key_ += total;
  return total;
}

// OpenSSL never starts an update, so the other side is asked for one when it has sent too much. The
// KeyUpdate message leaves with the next record, which keeps it in order with unsent ciphertext.
void TlsSession::update_keys() {
  if (state_ != State::open || SSL_version(ssl_) != TLS1_3_VERSION) return;
  // The response to a request of the other side goes first.
  if (SSL_get_key_update_type(ssl_) != SSL_KEY_UPDATE_NONE) return;
  const bool both = read_under_key_ >= key_lifetime_;
  if (SSL_key_update(ssl_, both ? SSL_KEY_UPDATE_REQUESTED : SSL_KEY_UPDATE_NOT_REQUESTED) != 1)
    return ERR_clear_error();  // a handshake message is half received; the next write tries again
  written_under_key_ = 0;
  if (both) read_under_key_ = 0;
}

void TlsSession::write(std::string_view plaintext) {
  if (state_ == State::failed || plaintext.empty()) return;
  if (std::max(written_under_key_, read_under_key_) >= key_lifetime_) update_keys();
  written_under_key_ += plaintext.size();
  std::size_t count = 0;
  if (SSL_write_ex(ssl_, plaintext.data(), plaintext.size(), &count) == 1) return;
  state_ = State::failed;
  failure_ = openssl::take_error();
}

void TlsSession::shutdown() {
  const bool established = state_ == State::open || state_ == State::closed;
  if (!established || (SSL_get_shutdown(ssl_) & SSL_SENT_SHUTDOWN) != 0) return;
  if (SSL_shutdown(ssl_) < 0) ERR_clear_error();
}

void TlsSession::sent(std::size_t count) {
  output_sent_ += count;
  if (output_sent_ < output_.size()) return;
  output_sent_ = 0;
  output_.clear();
  if (output_.capacity() > tls_output_kept) output_.shrink_to_fit();
}

}  // namespace ouro::net
