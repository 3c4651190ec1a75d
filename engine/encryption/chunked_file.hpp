// The body of an encrypted table file: chunks of a fixed size, so that any byte can be located
// without an index. Only the last chunk may be shorter.
#pragma once

#include "base/file_system.hpp"
#include "engine/encryption/file_cipher.hpp"

#include <memory>

namespace ouro::engine {

/// Appends chunks to `file`, which holds the header. sync() seals the last chunk, and a chunk is
/// never sealed twice, so appending after a sync is an error. So is any use after an error.
std::unique_ptr<WritableFile> make_chunk_writer(std::unique_ptr<WritableFile> file,
                                                FileCipher cipher);

/// Reads the plaintext of `file`. A corrupt chunk reads as zeros, and so does the magic number at
/// the start of the plaintext while the encryption header is corrupt.
std::unique_ptr<RandomFile> make_chunk_reader(std::unique_ptr<RandomFile> file, FileCipher cipher);

}  // namespace ouro::engine
