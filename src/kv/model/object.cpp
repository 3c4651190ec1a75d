#include "kv/model/object.hpp"

#include "base/coding.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <functional>
#include <tuple>

namespace ouro::kv {
namespace {

std::tuple<Stamp, Dot> order_of(const Sibling& sibling) { return {sibling.stamp, sibling.dot}; }

}  // namespace

DotSet live_dots(const Object& object) {
  DotSet dots;
  for (const Sibling& sibling : object.live) dots.add(sibling.dot);
  return dots;
}

std::uint64_t digest(const Object& object) {
  std::string names;
  names.reserve(object.live.size() * 16);
  for (const Sibling& sibling : object.live) {
    put_fixed(names, to_integer(sibling.dot.actor.node));
    put_fixed(names, sibling.dot.actor.boot);
    put_fixed(names, sibling.dot.counter);
    if (sibling.removed) names.push_back('\0');
  }
  return hash64(names);
}

std::size_t size_of(const Sibling& sibling) {
  constexpr std::size_t fixed = 64;  // dot, stamps and lengths
  constexpr std::size_t receipt = 28, tag = 20;
  std::size_t size = fixed + sibling.value.size() + sibling.content_type.size() +
                     sibling.meta.size() + sibling.idempotency_key.size();
  for (const Receipt& each : sibling.receipts) size += each.tag ? receipt + tag : receipt;
  return size;
}

std::size_t cut_to_record(Object& object) {
  std::size_t size = 0;
  for (const Sibling& sibling : object.live) size += size_of(sibling);
  std::size_t dropped = 0;
  for (; object.live.size() > sibling_count_max || size > record_size_max; ++dropped) {
    const auto oldest = std::ranges::min_element(object.live, std::ranges::less{}, order_of);
    size -= size_of(*oldest);
    object.live.erase(oldest);
  }
  return dropped;
}

}  // namespace ouro::kv
