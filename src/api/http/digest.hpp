// Did a value arrive as it was sent? (RFC 9530)
#pragma once

#include "api/http/problem.hpp"
#include "base/shared_bytes.hpp"
#include "runtime/task.hpp"

#include <string>
#include <string_view>

namespace ouro::api {

/// 32 bytes. Long values are hashed in steps, between which the event loop does other things.
Task<std::string> sha256(SharedBytes bytes);

/// The form of a Repr-Digest field: "sha-256=:...:".
std::string digest_field(std::string_view sha256);

/// Compares `bytes` with what a Repr-Digest or Content-Digest field says, sha-256 and sha-512.
/// Gives the SHA-256 if that was among them, else an empty string. Problems: bad_digest (malformed,
/// or `required` and without any of the two), digest_mismatch (400).
Task<Checked<std::string>> check_digest(SharedBytes bytes, std::string_view field, bool required);

/// The same for the obsolete Digest field (RFC 3230): "md5=base64", also sha, sha-256 and sha-512.
/// Other algorithms are ignored, and a digest may also be in hexadecimal.
Task<Checked<std::string>> check_legacy_digest(SharedBytes bytes, std::string_view field);

/// True when a Want-Repr-Digest field asks for SHA-256.
bool wants_sha256(std::string_view field);

}  // namespace ouro::api
