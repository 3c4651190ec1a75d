#include "kv/model/context.hpp"

#include "base/base64.hpp"
#include "base/coding.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <utility>

namespace ouro::kv {

namespace {

constexpr char context_version = 1;
/// Has the founding tag in place of the upper half of the key's hash, and so the same size.
constexpr char marked_context_version = 2;
constexpr std::uint64_t context_seed = 0x636f6e74657874;  // sets tokens apart from other hashes
constexpr std::size_t fixed_size = 1 + sizeof(std::uint64_t) + sizeof(std::uint32_t);
constexpr std::size_t dots_size_max = context_size_max / 4 * 3 - fixed_size;

std::uint32_t checksum_of(std::string_view bytes) {
  return static_cast<std::uint32_t>(hash64(bytes, context_seed));
}

std::uint64_t owner_of_context(std::uint64_t key_hash, cluster::FoundingMark::Tag tag) {
  return tag ? (std::uint64_t{*tag} << 32) | static_cast<std::uint32_t>(key_hash) : key_hash;
}

Error damaged_context() {
  return {ErrorCode::corruption, "the context is malformed: send it exactly as it was returned"};
}

}  // namespace

bool fits_token(const DotSet& context) {
  constexpr std::size_t interval_size_max = 32;
  if (context.interval_count() < dots_size_max / interval_size_max) return true;
  std::string bytes;
  context.encode(bytes);
  return bytes.size() <= dots_size_max;
}

std::string encode_context(std::uint64_t key_hash, const DotSet& context,
                           const cluster::FoundingMark& mark) {
  constexpr std::size_t usual_size = 256;
  std::string bytes;
  bytes.reserve(usual_size);
  const cluster::FoundingMark::Tag tag = mark.issued();
  bytes.push_back(tag ? marked_context_version : context_version);
  put_fixed(bytes, owner_of_context(key_hash, tag));
  context.encode(bytes);
  put_fixed(bytes, checksum_of(bytes));
  return encode_base64(bytes, Base64::url);
}

Result<DotSet> decode_context(std::string_view token, std::uint64_t key_hash,
                              const cluster::FoundingMark& mark) {
  if (token.size() > context_size_max)
    return Error{ErrorCode::invalid_argument, "the context has " + std::to_string(token.size()) +
                                                  " characters, more than " +
                                                  std::to_string(context_size_max) +
                                                  ": send a context from an earlier response"};
  const Result<std::string> bytes = decode_base64(token, Base64::url);
  if (!bytes || bytes->size() < fixed_size) return damaged_context();
  const std::string_view content =
      std::string_view(*bytes).substr(0, bytes->size() - sizeof(std::uint32_t));
  if (checksum_of(content) != load_fixed<std::uint32_t>(content.data() + content.size()))
    return damaged_context();
  Reader reader(content);
  const auto version = reader.fixed<char>();
  if (version != context_version && version != marked_context_version)
    return Error{ErrorCode::unsupported,
                 "the context has version " + std::to_string(int{version}) +
                     ", but this node supports only up to 2: read the key again"};
  const auto owner = reader.fixed<std::uint64_t>();
  cluster::FoundingMark::Tag tag;
  if (version == marked_context_version) tag = static_cast<std::uint32_t>(owner >> 32);
  if (!mark.accepts(tag))
    return Error{ErrorCode::invalid_argument,
                 "the context was issued by another cluster, or before this one was rebuilt: read "
                 "the key again and use its context"};
  if (owner != owner_of_context(key_hash, tag))
    return Error{ErrorCode::invalid_argument,
                 "the context belongs to another key: read this key and use its context"};
  Result<DotSet> context = DotSet::decode(reader);
  if (!context || !reader.finished()) return damaged_context();
  return context;
}

DotSet client_context(const DotSet& context, const DotSet& shown) {
  if (fits_token(context)) return context;
  // Merges may have brought together more values than a token can name: then some of those, which
  // the next write replaces. Else all of them, and of the rest the newest boots: their values are
  // the likeliest to be on some replica still.
  const bool names_all = fits_token(shown);
  const std::span<const Interval> more = names_all ? context.intervals() : shown.intervals();
  std::vector<Interval> intervals(more.begin(), more.end());
  std::stable_sort(intervals.begin(), intervals.end(), [](const Interval& a, const Interval& b) {
    return a.actor.boot > b.actor.boot;
  });
  const auto with_first = [&](std::size_t count) {
    DotSet set = names_all ? shown : DotSet();
    for (std::size_t i = 0; i < count; ++i) set.add(intervals[i]);
    return set;
  };
  std::size_t good = 0;
  for (std::size_t bad = intervals.size(); bad - good > 1;) {
    const std::size_t middle = good + (bad - good) / 2;
    (fits_token(with_first(middle)) ? good : bad) = middle;
  }
  return with_first(good);
}

}  // namespace ouro::kv
