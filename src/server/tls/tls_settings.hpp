// The settings of TLS, the defaults that security_dir gives, and when --insecure is needed. Pure.
#pragma once

#include "base/result.hpp"
#include "server/settings.hpp"

#include <cstdint>
#include <functional>
#include <span>
#include <string>

namespace ouro::server {

enum class TlsMode : std::uint8_t { off, optional, required };

/// The settings http_tls and peer_tls, with "auto" resolved.
TlsMode http_tls_mode(const Config& config);
TlsMode peer_tls_mode(const Config& config);

std::span<const Setting> tls_settings();

/// Fills the settings that were not given from security_dir, then checks that they fit together.
/// Error invalid_argument.
Status settle_security(Config& config, const std::function<bool(const std::string&)>& file_exists);

/// Error denied if other machines could reach a node on `host` without TLS or without credentials,
/// and `insecure` is not set.
Status check_exposure(const Config& config, const std::string& host);

}  // namespace ouro::server
