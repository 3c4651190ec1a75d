// Does the client want the value, a part of it, or only to hear that it has it already?
//
// Pure: RFC 9110 sections 13 and 14, for one value that was read.
#pragma once

#include "api/data/kv_fields.hpp"
#include "base/byte_slice.hpp"
#include "kv/request.hpp"
#include "runtime/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace ouro::api {

enum class Precondition : std::uint8_t {
  serve,         ///< 200
  not_modified,  ///< 304
  failed,        ///< 412
};

/// By If-Match or If-Unmodified-Since, then If-None-Match or If-Modified-Since. An `etag` that is
/// empty matches "*" only. An If-Modified-Since later than `now` (0: unknown) is ignored: it comes
/// from a wrong clock, and would hide every change until then.
Precondition judge(const KvFields& fields, std::string_view etag, WallTime modified,
                   WallTime now = 0);

struct ByteRange {
  std::size_t begin = 0;
  std::size_t size = 0;  ///< 0: nothing of the value is in it (416).
};

/// The part of `size` bytes that Range asks for. Nothing: the whole (no Range, another unit,
/// several ranges at once, which a server may leave out, or If-Range names another version).
std::optional<ByteRange> wanted_range(const KvFields& fields, std::string_view etag,
                                      std::size_t size);

/// The part of the value that a GET, or a HEAD if `is_head`, is likely to need.
ByteSlice likely_slice(const KvFields& fields, bool is_head);
/// Whether that slice of `value` is all that the response needs.
bool slice_suffices(const KvFields& fields, bool is_head, const kv::FoundValue& value,
                    WallTime now);

}  // namespace ouro::api
