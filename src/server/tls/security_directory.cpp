#include "server/tls/security_directory.hpp"

#include "base/keyring.hpp"
#include "net/os/secret_file.hpp"
#include "net/os/system_random.hpp"
#include "net/tls/certificate_authority.hpp"
#include "security/token.hpp"

#include <sys/stat.h>

#include <cerrno>
#include <system_error>

namespace ouro::server {
namespace {

using net::FileAccess;

Status make_private_directories(const std::string& path) {
  for (std::size_t end = 0; end != std::string::npos;) {
    end = path.find('/', end + 1);
    const std::string part = path.substr(0, end);
    if (path_is_taken(part) || ::mkdir(part.c_str(), 0700) == 0) continue;
    const std::string why = std::generic_category().message(errno);
    return Error{ErrorCode::io,
                 std::string("cannot create ").append(part).append(": ").append(why)};
  }
  return {};
}

Result<net::Authority> read_authority(const SecurityDirectory& directory) {
  const std::string certificate_file = directory.file(security_files::ca_certificate);
  const std::string key_file = directory.file(security_files::ca_key);
  if (!directory.is_initialized())
    return Error{ErrorCode::not_found,
                 "there is no " + certificate_file + ": run ouro security init, or pass its --dir"};
  const Result<std::string> certificate = net::read_credential_file(certificate_file, "CA file");
  if (!certificate) return certificate.error();
  const Result<std::string> key = net::read_secret_file(key_file, "CA key file");
  if (!key) return key.error();
  return net::Authority{{certificate_file, *certificate}, {key_file, *key}};
}

Status write_pair(const net::KeyPair& pair, const std::string& certificate_file,
                  const std::string& key_file) {
  const Status written = net::write_credential_file(key_file, pair.key, FileAccess::owner);
  if (!written) return written.error();
  return net::write_credential_file(certificate_file, pair.certificate, FileAccess::everyone);
}

Status copy_secret_if_absent(const std::string& from, const std::string& to) {
  if (!path_is_taken(from) || path_is_taken(to)) return {};
  const Result<std::string> secret = net::read_secret_file(from, "file");
  if (!secret) return secret.error();
  return net::write_credential_file(to, *secret, FileAccess::owner);
}

Status create_secrets(const SecurityDirectory& directory) {
  net::SystemRandom random;
  const Status written = net::write_credential_file(directory.file(security_files::master_key),
                                                    generate_key_file(random), FileAccess::owner);
  return written ? write_admin_token(directory.file(security_files::admin_token)) : written;
}

Status copy_secrets(const SecurityDirectory& from, const SecurityDirectory& to) {
  Status copied;
  for (const std::string_view name : {security_files::master_key, security_files::admin_token,
                                      security_files::admin_token_digest})
    if (copied) copied = copy_secret_if_absent(from.file(name), to.file(name));
  return copied;
}

}  // namespace

Status write_admin_token(const std::string& path) {
  net::SystemRandom random;
  const std::string token = security::generate_token(random);
  const Status written = net::write_credential_file(
      path + ".digest", security::token_digest_text(token) + "\n", FileAccess::owner);
  if (!written) return written.error();
  return net::write_credential_file(path, token + "\n", FileAccess::owner);
}

bool path_is_taken(const std::string& path) {
  struct stat status {};
  return ::lstat(path.c_str(), &status) == 0 || errno != ENOENT;
}

bool SecurityDirectory::is_initialized() const {
  return path_is_taken(file(security_files::ca_certificate));
}

bool SecurityDirectory::has_node(const std::string& node) const {
  return path_is_taken(SecurityDirectory(node_dir(node)).file(security_files::node_certificate));
}

Status SecurityDirectory::initialize(std::chrono::days lifetime,
                                     const std::string& predecessor) const {
  namespace files = security_files;
  if (path_.empty()) return Error{ErrorCode::invalid_argument, "the directory's name is empty"};
  const SecurityDirectory old(predecessor);
  if (!predecessor.empty() && !old.is_initialized())
    return Error{ErrorCode::not_found, "there is no " + old.file(files::ca_certificate) +
                                           ": name the directory of the CA to replace"};
  if (const Status made = make_private_directories(path_); !made) return made.error();
  for (const std::string_view name :
       {files::ca_certificate, files::ca_key, files::admin_token, files::master_key})
    if (path_is_taken(file(name)))
      return Error{ErrorCode::exists,
                   file(name) + " exists, and nothing was changed: choose another --dir"};
  Status written = predecessor.empty() ? create_secrets(*this) : copy_secrets(old, *this);
  if (!written) return written;
  return write_pair(net::create_authority(lifetime), file(files::ca_certificate),
                    file(files::ca_key));
}

Status SecurityDirectory::issue_node(const std::string& node, const std::vector<std::string>& hosts,
                                     std::chrono::days lifetime) const {
  namespace files = security_files;
  const Result<net::Authority> authority = read_authority(*this);
  if (!authority) return authority.error();
  const Result<net::KeyPair> pair = net::issue_node_certificate(*authority, node, hosts, lifetime);
  if (!pair) return pair.error();
  const SecurityDirectory target(node_dir(node));
  Status written = make_private_directories(target.path_);
  if (!has_node(node))
    for (const std::string_view name : {files::admin_token_digest, files::master_key})
      if (written) written = copy_secret_if_absent(file(name), target.file(name));
  if (written)
    written = net::write_credential_file(target.file(files::ca_certificate),
                                         authority->certificate.text, FileAccess::everyone);
  if (!written) return written;
  return write_pair(*pair, target.file(files::node_certificate), target.file(files::node_key));
}

Status SecurityDirectory::issue_client(const std::string& user, std::chrono::days lifetime) const {
  const Result<net::Authority> authority = read_authority(*this);
  if (!authority) return authority.error();
  const Result<net::KeyPair> pair = net::issue_client_certificate(*authority, user, lifetime);
  if (!pair) return pair.error();
  if (const Status made = make_private_directories(file("clients")); !made) return made.error();
  return write_pair(*pair, client_certificate(user), client_key(user));
}

}  // namespace ouro::server
