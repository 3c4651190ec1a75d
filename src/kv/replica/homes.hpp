// The way from any event loop of a node to the home loop of an arc.
#pragma once

#include "kv/repair/agreement.hpp"
#include "kv/repair/compare_wire.hpp"
#include "kv/repair/key_notes.hpp"
#include "kv/repair/old_names.hpp"
#include "kv/repair/scrub_sums.hpp"
#include "kv/replica/home_map.hpp"
#include "kv/replica/home_store.hpp"
#include "kv/transfer/transfer_receiver.hpp"
#include "kv/transfer/transfer_source.hpp"
#include "runtime/world.hpp"

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace ouro::kv {

struct RepairControl;
class AntiEntropy;
class ArcScrub;

/// As seen from one loop; for use on that loop only. Borrows loops and stores.
class Homes {
 public:
  struct Home {
    Loop* loop;
    HomeStore* store;
    TransferSource* source = nullptr;
    TransferReceiver* receiver = nullptr;
    AntiEntropy* repair = nullptr;
    ArcScrub* scrub = nullptr;
  };
  /// `homes[i]` holds the arcs that `map` gives to loop i; `here` is the caller's own, or nowhere.
  static constexpr std::size_t nowhere = static_cast<std::size_t>(-1);
  Homes(std::vector<Home> homes, HomeMap map, std::size_t here)
      : homes_(std::move(homes)), map_(map), here_(here) {}

  // What HomeStore, TransferSource and TransferReceiver say, carried out at home.
  Task<Result<Coordinated>> coordinate(LocalWrite write);
  Task<Status> apply(AddressedFrame told, engine::Durability durability = engine::Durability::disk);
  // Of arcs that have one home, the same loop_of() each. At least one.
  Task<std::vector<Status>> coordinate_all(std::vector<LocalWrite> writes,
                                           HomeStore::Announce announce);
  Task<std::vector<Status>> apply_all(std::vector<AddressedFrame> frames,
                                      engine::Durability durability);
  Task<Status> sync(std::vector<ArcId> arcs);
  std::size_t loop_of(ArcId arc) const { return map_.loop_of(arc); }
  /// Lag::behind(). False where there is no anti-entropy.
  bool behind(ArcId arc, const std::function<bool(NodeId)>& reachable) const;
  Task<Status> expire(ArcId arc, std::string data_key, WallTime now);
  Task<Result<Pulled>> pull(PullOrder order, bool* source_failed = nullptr);
  Task<Result<Content>> content(ArcId arc);
  /// kv::hand_over().
  Task<Status> hand_over(std::shared_ptr<const cluster::View> view, ArcId arc);
  Task<Status> drop(ArcId arc);
  Task<Status> forget_clock(ArcId arc);
  /// All arcs of which this node has something.
  Task<std::vector<ArcId>> arcs();
  /// The ring has 2^bits arcs: tells all loops.
  Task<void> follow(unsigned bits);
  /// Pulls and the like end soon, on all loops. Where there are receivers.
  Task<void> end_transfers();
  /// To a transfer request; nothing if it does not decode or transfers are not served here.
  Task<std::optional<Message>> answer_transfer(NodeId from, Message request, Instant deadline);
  /// HomeStore::durable_clock(): all that it tells is on the disk, which it may wait for.
  Task<Result<DotSet>> durable_clock(ArcId arc);
  /// HomeStore::visible_clock(): at once, but what asked for less than the disk may not be there.
  Task<Result<DotSet>> visible_clock(ArcId arc);
  /// Which clocks of this node are not as the marks say.
  Task<Compared> compare(std::vector<ClockMark> marks);
  /// AntiEntropy::agree() of all arcs. Where there is anti-entropy.
  Task<Result<Agreement>> agree(DotSet boots);
  /// What is left here of dropped buckets. Where there is anti-entropy.
  Task<Result<OldNames>> old_names(OldNamesOrder order);
  /// Pauses, resumes or hurries the anti-entropy of all loops.
  Task<void> control(RepairControl control);
  /// What is known here of a key besides its object. Where there is anti-entropy.
  Task<Result<KeyNotes>> notes(NotesOrder order);
  /// ArcScrub::sums(). Where there is a scrub.
  Task<Result<Sums>> sums(SumsOrder order);

 private:
  const Home& home(ArcId arc) const;
  template <class T>
  Task<T> at_home(ArcId arc, Task<T> task);
  template <class Told>
  UniqueFunction<void(Told)> heard_here(UniqueFunction<void(Told)> announce);
  static Task<Result<DotSet>> look(const HomeStore& store, ArcId arc);
  static Task<std::vector<ArcId>> list(const HomeStore& store);
  static Task<void> control_one(AntiEntropy& repair, RepairControl control);
  static Task<Compared> unlike(const HomeStore& store, std::vector<ClockMark> marks);

  static Task<void> tell(HomeStore& store, unsigned bits);
  static Task<void> forget_places(HomeStore& store);

  std::vector<Home> homes_;
  HomeMap map_;
  std::size_t here_;
};

}  // namespace ouro::kv
