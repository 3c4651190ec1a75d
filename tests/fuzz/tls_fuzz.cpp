// Input to net/tls: bytes from the network, certificate files, and names with their patterns.
#include "base/check.hpp"
#include "net/tls/certificate_authority.hpp"
#include "net/tls/san_pattern.hpp"
#include "net/tls/tls_session.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

using namespace ouro;
using namespace ouro::net;

namespace {

const TlsMaterial& fuzz_material() {
  static const TlsMaterial material = [] {
    const std::chrono::days lifetime(30);
    const KeyPair ca = create_authority(lifetime);
    const PemFile trusted{"ca", ca.certificate};
    const KeyPair node = *issue_node_certificate({trusted, {"key", ca.key}}, "n1", {}, lifetime);
    return TlsMaterial{
        {"certificate", node.certificate}, {"key", node.key}, trusted, trusted, "ouro://node/*"};
  }();
  return material;
}

// Without the keys, no input may open a session.
void fuzz_session(std::string_view bytes, TlsSide side) {
  static const auto context = *TlsContext::create(TlsUse::http, fuzz_material());
  TlsSession session(context, side);
  session.handshake();
  while (!bytes.empty() && session.state() == TlsSession::State::handshaking) {
    const std::span<char> space = session.input_space();
    const std::size_t count = bytes.copy(space.data(), std::min<std::size_t>(space.size(), 100));
    bytes.remove_prefix(count);
    session.received(count);
    session.handshake();
  }
  check(session.state() != TlsSession::State::open);
  check(session.failure().empty() == (session.state() == TlsSession::State::handshaking));
}

void fuzz_certificate_file(std::string_view bytes) {
  TlsMaterial material = fuzz_material();
  material.peer_ca.text = bytes;
  check(!TlsContext::create(TlsUse::peer, material).has_value());
}

void fuzz_pattern(std::string_view bytes, SanType type) {
  const std::string_view pattern = bytes.substr(0, bytes.find_first_of(" ,"));
  const std::string_view name = bytes.substr(std::min(pattern.size() + 1, bytes.size()));
  const char separator = type == SanType::dns ? '.' : '/';
  if (!san_matches(pattern, type, name)) return;
  check(std::ranges::count(pattern, separator) == std::ranges::count(name, separator));
  check(pattern.contains('*') || pattern.size() == name.size());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const std::string_view bytes(reinterpret_cast<const char*>(data) + 1, size - 1);
  const unsigned choice = data[0] % 5U;
  if (choice < 2)
    fuzz_session(bytes, choice == 0 ? TlsSide::server : TlsSide::client);
  else if (choice == 2)
    fuzz_certificate_file(bytes);
  else
    fuzz_pattern(bytes, choice == 3 ? SanType::dns : SanType::uri);
  return 0;
}
