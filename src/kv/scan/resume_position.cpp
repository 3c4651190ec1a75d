#include "kv/scan/resume_position.hpp"

#include "base/coding.hpp"
#include "kv/model/storage_key.hpp"

#include <algorithm>
#include <bit>

namespace ouro::kv {

std::string resume_position(std::string_view stop, std::string_view passed,
                            const ScannedKeys& wanted) {
  constexpr std::size_t token_bytes = sizeof(ring::Token);
  if (stop.size() <= token_bytes) return std::string(stop);
  const ring::Token token = load_big64(stop.data());
  const std::string bucket = data_key_prefix(token, wanted.bucket, wanted.generation);
  if (stop.starts_with(bucket) && wanted.filter.takes(stop.substr(bucket.size())))
    return std::string(stop);
  // Rounding down repeats at most an eighth of the tokens that were scanned without a result.
  const ring::Token from = passed.size() >= token_bytes ? load_big64(passed.data()) : 0;
  if (const ring::Token slack = token > from ? (token - from) / 8 : 0; slack > 0)
    return data_key_prefix(token & ~(std::bit_floor(slack) - 1), {}, 0).substr(0, token_bytes);
  // Still within the keys of one token: skip forward to the wanted ones, or past all of them.
  std::string first = bucket + std::max(wanted.filter.prefix, wanted.filter.start);
  if (stop < first) return first;
  return bucket.substr(0, token_bytes) + "\xff\xff";
}

}  // namespace ouro::kv
