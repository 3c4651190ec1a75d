#include "cluster/state/counter_slots.hpp"

#include "base/coding.hpp"
#include "base/feature.hpp"
#include "base/hash.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace ouro::cluster {

bool is_closed_boot(const State& state, NodeId node, Boot boot) {
  const std::map<NodeId, Boot>& closed = state.closing.closed.up_to;
  const auto last = closed.find(node);
  return last != closed.end() && boot <= last->second;
}

void assign_counter_slot(State& state, NodeId node) {
  const Member& holder = state.members.at(node);
  if (!supports(state.feature_level, Feature::bucket_types) || holder.lost || holder.boot == 0)
    return;
  std::vector<CounterSlot>& slots = state.counter_slots;
  const auto is_own = [&](const CounterSlot& slot) {
    return slot.node == node && slot.boot == holder.boot;
  };
  if (std::ranges::any_of(slots, is_own)) return;
  const auto vacant = std::ranges::find_if(
      slots, [&](const CounterSlot& slot) { return is_closed_boot(state, slot.node, slot.boot); });
  if (vacant != slots.end()) {
    *vacant = {vacant->number, node, holder.boot, state.epoch, vacant->node, vacant->boot};
  } else if (slots.size() < StateLimits::counter_slots) {
    const auto number = static_cast<std::uint32_t>(state.first_slot + slots.size());
    slots.push_back({number, node, holder.boot, state.epoch});
  }
}

std::map<NodeId, CounterSlot> current_counter_slots(const State& state) {
  std::map<NodeId, CounterSlot> current;
  for (const CounterSlot& slot : state.counter_slots) {
    const Member* const holder = member(state, slot.node);
    if (holder != nullptr && holder->boot == slot.boot) current.emplace(slot.node, slot);
  }
  return current;
}

std::uint32_t random_first_slot(std::uint64_t random) {
  std::string bytes;
  put_fixed(bytes, random);
  constexpr std::uint64_t lowest = StateLimits::counter_slots;
  return static_cast<std::uint32_t>(lowest + hash64(bytes) % (first_slot_max - lowest + 1));
}

}  // namespace ouro::cluster
