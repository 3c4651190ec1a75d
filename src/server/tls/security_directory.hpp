// The directory in which `ouro security` keeps a cluster's CA, and what it issues from there.
#pragma once

#include "base/result.hpp"

#include <chrono>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ouro::server {

namespace security_files {
inline constexpr std::string_view ca_certificate = "ca.crt";
inline constexpr std::string_view ca_key = "ca.key";
inline constexpr std::string_view admin_token = "admin.token";
inline constexpr std::string_view admin_token_digest = "admin.token.digest";
inline constexpr std::string_view master_key = "master.key";
inline constexpr std::string_view node_certificate = "node.crt";
inline constexpr std::string_view node_key = "node.key";
}  // namespace security_files

inline constexpr std::chrono::days ca_lifetime_default{3650};
/// The longest that Apple's systems accept for a server certificate.
inline constexpr std::chrono::days certificate_lifetime_default{825};

class SecurityDirectory {
 public:
  explicit SecurityDirectory(std::string path) : path_(std::move(path)) {}

  std::string file(std::string_view name) const { return path_ + "/" + std::string(name); }
  /// A value for the setting security_dir.
  std::string node_dir(const std::string& node) const { return file("nodes/" + node); }
  std::string client_certificate(const std::string& user) const {
    return file("clients/" + user + ".crt");
  }
  std::string client_key(const std::string& user) const { return file("clients/" + user + ".key"); }

  bool is_initialized() const;
  bool has_node(const std::string& node) const;

  /// Creates the CA, the admin token and a master key. Error exists if any of them is there.
  /// With `predecessor`, the directory of the CA that this one replaces, the token and the key are
  /// copied from there if it has them, and never created.
  Status initialize(std::chrono::days lifetime, const std::string& predecessor = {}) const;

  /// Writes a new key and certificate, and the CA's certificate, to node_dir(). The first time it
  /// also copies the admin token's digest and the master key; a renewal leaves those alone.
  Status issue_node(const std::string& node, const std::vector<std::string>& hosts,
                    std::chrono::days lifetime) const;

  Status issue_client(const std::string& user, std::chrono::days lifetime) const;

 private:
  std::string path_;
};

/// Writes a new admin token to `path`, and its digest, which is all that nodes need, to
/// `path`.digest.
Status write_admin_token(const std::string& path);

/// Whether there is anything at `path`, even a dangling link or something that cannot be examined.
bool path_is_taken(const std::string& path);

}  // namespace ouro::server
