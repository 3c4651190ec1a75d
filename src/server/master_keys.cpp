#include "server/master_keys.hpp"

#include "net/os/secret_file.hpp"
#include "net/os/this_process.hpp"
#include "server/secret_command.hpp"

#include <sys/resource.h>

#include <utility>

namespace ouro::server {

MasterKeySource MasterKeySource::or_from_environment() const {
  if (is_set()) return *this;
  return {net::environment("OURO_ENCRYPTION_KEY_FILE"),
          net::environment("OURO_ENCRYPTION_KEY_COMMAND")};
}

Result<std::shared_ptr<const Keyring>> load_master_keys(const MasterKeySource& source) {
  if (!source.is_set()) return std::make_shared<const Keyring>();
  if (!source.file.empty() && !source.command.empty())
    return Error{ErrorCode::invalid_argument,
                 "both a key file and a key command are set; use only one of them"};
  Result<std::string> text =
      source.file.empty()
          ? run_secret_command(source.command, key_command_timeout, Keyring::text_size_max)
          : net::read_secret_file(source.file, "master key file");
  if (!text) return text.error();
  Result<Keyring> keyring = Keyring::parse(*text);
  erase_secret(*text);
  if (keyring) return std::make_shared<const Keyring>(*std::move(keyring));
  const std::string origin = source.file.empty()
                                 ? "the output of key command " + redacted_command(source.command)
                                 : "master key file " + source.file;
  return Error{ErrorCode::invalid_argument, origin + " is not valid: " + keyring.error().message +
                                                "; `ouro encryption keygen` creates a key"};
}

std::vector<std::string> master_key_flags(const MasterKeySource& source) {
  if (!source.file.empty()) return {"--encryption-key-file", source.file};
  if (source.command.empty()) return {};
  return {"--encryption-key-command", "COMMAND"};
}

void disable_core_dumps() {
  const rlimit none{0, 0};
  static_cast<void>(::setrlimit(RLIMIT_CORE, &none));  // lowering a limit cannot fail
}

}  // namespace ouro::server
