// What a client's write, or another replica's frame, does to a key at its home.
#pragma once

#include "kv/model/retries.hpp"
#include "kv/replica/home_state.hpp"
#include "kv/replica/local_write.hpp"

#include <string>

namespace ouro::kv {

/// Decides over the newest state of a key that is loaded and admitted, without I/O. Nothing may
/// suspend until the changes are committed, so that the state cannot change under the decision.
/// Error would_block, with nothing changed: the key has partial values, and the change needs them
/// whole.
class WriteRules {
 public:
  using Changes = HomeState::Changes;
  using HeldKey = HomeState::HeldKey;

  explicit WriteRules(HomeState& state) : state_(state), parts_(state.parts) {}

  /// Adds the effect of `write` to `changes`, and takes its value. For errors see
  /// KeyWriter::coordinate_all().
  Result<Coordinated> write_key(LocalWrite& write, HeldKey key, Changes& changes);
  /// The same for LocalWrite::elsewhere, which changes nothing here.
  Result<Coordinated> coordinate_elsewhere(LocalWrite& write);
  /// Merges the frame over the newest state. False: nothing is new, and what is known is durable.
  /// Error busy: see HomeState::reconcile_retries().
  Result<bool> merge_frame(const AddressedFrame& told, HeldKey key, engine::Durability durability,
                           Changes& changes);
  /// The same if both documents are folded and the frame's simply succeeds the key's. Returns
  /// false, and changes nothing, in every other case.
  bool merge_folded_frame(const AddressedFrame& told, HeldKey key, Changes& changes);
  /// FrameResult::context for a frame that is about to be merged. It is durable once the frame is.
  DotSet check_frame(const AddressedFrame& told, HeldKey key);
  /// After would_block: the change replaces the partial values, so KeyState::found_rows would do.
  bool needs_only_rows() const { return needs_only_rows_; }

 private:
  using ArcState = HomeState::ArcState;
  using KeyState = HomeState::KeyState;
  using Draft = HomeState::Draft;

  Error values_needed(bool only_for_rows = false);
  Status check_partial(HeldKey key, bool replaced);
  Status begin(LocalWrite& write) const;
  Result<Coordinated> decide(LocalWrite& write, const std::string& data_key, const KeyState& key,
                             Draft& draft);
  Status acknowledge_again(const EarlierWrite& earlier, const LocalWrite& write,
                           Coordinated& result) const;
  Status check_birth(const BirthFloor& floor, LocalWrite& write) const;
  std::optional<EarlierWrite> find_archived(const LocalWrite& write, const std::string& data_key,
                                            const Draft& draft) const;
  std::optional<DotSet> known_dots(const LocalWrite& write, const Object& object,
                                   const DotSet& seen) const;
  Status change_key(LocalWrite& write, const std::string& data_key, const KeyState& key,
                    Draft& draft, Coordinated& result);
  Status change_values(LocalWrite& write, std::optional<EarlierWrite> earlier, Draft& draft,
                       Coordinated& result);
  Status change_typed(LocalWrite& write, const KeyState& key, std::optional<EarlierWrite> earlier,
                      Draft& draft, Coordinated& result);
  Stamp stamp_for(const Object& object, const LocalWrite& write);
  Inherited inherit_records(const Object& object, LocalWrite& write) const;
  void date(Sibling& value, const Object& object, const LocalWrite& write);
  void replace(Object& object, DotSet& seen, Dot dot, LocalWrite& write);
  void add_newer_values(Draft& draft, Dot dot, LocalWrite& write);

  HomeState& state_;
  const HomeParts& parts_;
  bool needs_only_rows_ = false;
};

}  // namespace ouro::kv
