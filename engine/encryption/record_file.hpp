// The body of an encrypted log: one record for each append, so that nothing waits in memory and no
// byte is written twice.
#pragma once

#include "base/file_system.hpp"
#include "engine/encryption/file_cipher.hpp"

#include <cstddef>
#include <memory>
#include <string>

namespace ouro::engine {

/// A record begins with its plaintext size and its number, as u32.
constexpr std::size_t record_prefix_size = 8;
constexpr std::size_t record_overhead = record_prefix_size + FileCipher::suffix_size;

/// Appends records to `file`, which holds the header. Any use after an error is an error.
std::unique_ptr<WritableFile> make_record_writer(std::unique_ptr<WritableFile> file,
                                                 FileCipher cipher);

/// Returns the plaintext of `stored`, which is a whole file. Each intact record is at its original
/// offset, with filler in place of the others, so the log's own rules tell a torn tail from
/// corruption. Errors: those of FileCipher::open().
Result<std::string> decrypt_records(std::string stored, const FileCipher& cipher);

}  // namespace ouro::engine
