// Where every change of a key happens: one place per key and node, one change after the other.
//
// An arc has one home loop on a node. There its clock is kept in memory, ahead of the disk by the
// changes under way, and each read-merge-write of a key runs here over that newest state; so two
// writes of a key never lose each other and dots are minted in order. Clock, object and dot log go
// to the engine in one atomic batch (rule R3 of the replication model); what other nodes or clients
// see of a change waits until it is durable (R7).
#pragma once

#include "base/function.hpp"
#include "base/lane.hpp"
#include "cluster/state/view.hpp"
#include "engine/db.hpp"
#include "kv/flow/statistics.hpp"
#include "kv/model/dot.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/merge.hpp"
#include "kv/model/object.hpp"
#include "kv/model/passed.hpp"
#include "kv/model/stamp.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/model/time_estimate.hpp"
#include "kv/replica/fence.hpp"
#include "kv/replica/home_map.hpp"
#include "kv/replica/repaired_keys.hpp"
#include "kv/storage/known_places.hpp"
#include "kv/storage/local_reader.hpp"
#include "runtime/clock.hpp"
#include "runtime/task.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ouro::kv {

/// What bucket and request ask of a write that must be decided where its key is at home.
struct LocalTerms {
  engine::Durability durability = engine::Durability::disk;
  cluster::Conflicts conflicts = cluster::Conflicts::siblings;
  bool require_context = false;               ///< If the key has a value.
  std::size_t siblings_max = 64;              ///< Values that the key may have after the write.
  std::uint64_t ttl_seconds = 0;              ///< From the time of the write; 0: for ever.
  std::optional<WallTime> restored_expiry{};  ///< As WriteTerms::restored_expiry.
};

/// What became of a local write.
struct Coordinated {
  Frame frame;     ///< For the other replicas (R5).
  DotSet context;  ///< For the client (R8).
  Dot dot;
  bool existed = false;      ///< A reader would have been shown a value before.
  std::size_t siblings = 0;  ///< Values that a reader is shown after it.
};

/// A client's write as its coordinator carries it out: a value, or none to delete. A delete that
/// has an idempotency key is a value that is `removed`.
struct LocalWrite {
  ArcId arc;
  std::string data_key;
  std::optional<Sibling> value;  ///< Without dot, stamp and expiry: they are given here.
  std::optional<DotSet> context;
  Epoch epoch = never_stale;  ///< At which the operation started.
  /// If its turn comes later, or what the key has is known only then, it is not begun: error
  /// timeout.
  Instant deadline = Instant::max();
  LocalTerms terms{};
  /// What time it was when that was last looked at. Nothing: what this node's clock says.
  std::optional<TimeSpan> time{};
  /// No other replica is left to ask: carried out even if its stamp is far ahead of the clock.
  bool last_resort = false;
  /// Told on the home loop, at most once, when the write is on its way to this node's disk: its
  /// frame may go to the others meanwhile. Where it is not told, only once the write is here.
  UniqueFunction<void(Coordinated)> announce{};
  /// Of a key of which this node is no replica (R11): what others hold of it. Nothing is then
  /// stored here.
  std::optional<LocalObject> elsewhere{};
};

/// A frame from another replica, and where it belongs.
struct AddressedFrame {
  ArcId arc;
  std::string data_key;
  Frame frame;
  Epoch epoch = never_stale;  ///< At which the frame's operation started.
  /// When its sender gives up waiting and keeps it as a hint: begun later it would be work twice.
  Instant deadline = Instant::max();
  bool late = false;  ///< It was kept as a hint: what it changes is repaired.
};

/// What another replica holds of a key, merged as a part of many (R12, R13).
struct KeyFrame {
  std::string data_key;
  Frame frame;
};

/// Frames to be merged in one atomic batch.
struct StreamPart {
  ArcId arc;
  std::vector<KeyFrame> frames;  ///< Ascending by key, each once.
  /// The frames are all keys that a replica with this clock has there; any other key is absent.
  std::optional<Stretch> passed;
  std::vector<std::string> local_keys;  ///< With `passed`: the keys this node durably had there.
  Epoch epoch = never_stale;            ///< At which the replica was first asked for them.
};

/// The arcs whose home is one event loop; for use on that loop only. Borrows what it is given.
class HomeStore {
 public:
  struct Parts {
    engine::Db& db;
    LocalReader& reader;
    Clock& clock;
    Actor self;            ///< This node in this run.
    std::size_t loop = 0;  ///< The arcs that `map` gives to it are at home here.
    HomeMap map = {};
    const Fence* fence = nullptr;                 ///< Null: nothing is ever fenced.
    Statistics* statistics = nullptr;             ///< Null: nobody counts.
    const cluster::Metadata* metadata = nullptr;  ///< Tells the buckets; null: all are default.
  };
  explicit HomeStore(Parts parts);

  /// Reads the clocks of all arcs at home here. Before anything else, on any thread.
  Status load();

  /// R4: mints a dot, replaces what the write covers, makes it durable. A write whose idempotency
  /// key the object knows is not carried out again but answered as it was. Error io: indeterminate.
  /// All others mean that nothing happened: invalid_argument (too many siblings), exists (a context
  /// is required), denied (the idempotency key was another write's), stale_epoch (older than the
  /// fence); and those after which another replica may be able to do it: busy, no_space, closed,
  /// corruption (the key cannot be read here), unreachable (this run may not mint dots yet, or its
  /// stamps are far ahead of its clock and the write goes by time).
  Task<Result<Coordinated>> coordinate(LocalWrite write);

  /// R6: merges a frame from another replica. Success: its effect is here, and as durable as
  /// `durability` says. Where nothing happened: error stale_epoch if the fence of the arc is past
  /// the frame's epoch, timeout if its turn came too late.
  Task<Status> apply(AddressedFrame told, engine::Durability durability = engine::Durability::disk);

  /// When read repairs, hints or other replicas' states last changed keys here.
  const RepairedKeys& repaired() const { return repaired_; }

  // Many keys in one batch of the engine (home_many.cpp). Where a key comes twice the second is
  // answered busy.

  /// coordinate() of each, answered in their order; what fails for one leaves the others alone.
  /// Durable as the strictest asks. `announce` is told all results once: when the batch is on its
  /// way to the disk (see LocalWrite::announce, which is not used here) or, where the frames may
  /// not go out sooner, when it is there. At least one write.
  using Announce = UniqueFunction<void(std::vector<Result<Coordinated>>)>;
  Task<std::vector<Status>> coordinate_all(std::vector<LocalWrite> writes, Announce announce);
  /// apply() of each, answered in their order. At least one; the first one's deadline is for all.
  Task<std::vector<Status>> apply_all(std::vector<AddressedFrame> frames,
                                      engine::Durability durability);
  /// When this succeeds all that was let in of these arcs before is on the disk, whatever it asked
  /// for. Nobody is in a hurry: mostly clients' writes bring it there before long, at no cost.
  Task<Status> sync(std::vector<ArcId> arcs);

  /// Drops what of the key has expired at `now` (R18; see drop_expired() in shown.hpp), which must
  /// not be later than TimeSpan::steady. A replica does this before it tells a reader that the
  /// value is gone, so that every later quorum meets one that knows it to be dead.
  Task<Status> expire(ArcId arc, std::string data_key, WallTime now);

  /// Drops what only waited for dots that have been seen since: see unsettled keys in
  /// docs/internals/replication.md. Bounded work per call; called about once a second. The disk is
  /// read on `lane`.
  Task<void> settle(Lane& lane);

  // Moving an arc (home_transfer.cpp; docs/internals/transfers.md).

  /// The arc's clock, once it is durable (R7). It covers every operation that was let in before the
  /// call. Error busy, if the fence of the arc is not at `fence` yet; stale_epoch if it is past it.
  /// fence 0: whatever it is.
  Task<Result<DotSet>> durable_clock(ArcId arc, Epoch fence = 0);

  /// The arc's clock as reads see it: durable (R7), perhaps behind what is under way. Does not
  /// wait. Errors: busy while the arc is being dropped, would_block if only the disk knows.
  Result<DotSet> visible_clock(ArcId arc) const;
  /// False while keys of the arc may have a rest, or a stream has passed over something.
  bool settled(ArcId arc) const;
  /// R14: all dots of boots that ended count as seen from now on, durably. `digest`: of what every
  /// owner of the arc had seen of them. Error busy if this node has anything else: then it gets the
  /// closed boots with the clock of another owner.
  Task<Status> close_boots(ArcId arc, DotSet closed, std::uint64_t digest);

  /// Notes which keys of a stretch change while it lives, for merge_part(). Only one for an arc.
  class Watch;
  friend class Watch;

  /// Merges all frames and nothing but them in one durable batch; with `passed` also the absence of
  /// all other keys there, and the end of the stream adopts the clock (R13). The stretch must begin
  /// at the arc's next() and be watched since before `local_keys` was read. Error stale_epoch if
  /// the arc is not writable here any more; busy while it is being dropped; corruption if this node
  /// cannot read some of the keys: without `passed` all others are merged then.
  Task<Status> merge_part(StreamPart part, const Watch* watch);

  /// How far a stream of the arc has come. Valid until the next await.
  const Passed& passed(ArcId arc);
  /// R17: this node has lost some of what the clock claims. The arc must then be streamed anew.
  Task<Status> forget_clock(ArcId arc);

  /// While it lives and holds() no other N has data in the same stretch of keys, nor gets any: its
  /// changes are answered busy. For removing the whole stretch at once.
  class Alone;
  friend class Alone;

  /// The removal of an arc begins: its clock goes, durably, and nothing is let in until
  /// finish_drop(), a restart included. Error invalid_argument while the arc is writable here.
  /// Counters of this run go on where they were: no dot is minted twice.
  Task<Status> begin_drop(ArcId arc);
  /// Durably removes rows of an arc that is being dropped.
  Task<Status> remove_rows(ArcId arc, engine::TableId table, std::vector<std::string> keys);
  Task<Status> finish_drop(ArcId arc);
  bool dropping(ArcId arc) const;
  /// The arcs of which a removal has begun and not ended, perhaps in an earlier run.
  std::vector<ArcId> drops() const;
  /// The arcs at home here of which this node has anything.
  std::vector<ArcId> arcs() const;
  bool at_home(ArcId arc) const;
  /// Every stretch in which a bucket gets a key is noted anew (kv/storage/bucket_places.hpp): rows
  /// may have gone since.
  void forget_places() { places_ = KnownPlaces(); }

  // A ring with twice as many arcs (home_halve.cpp; docs/internals/topology.md, "Doubling the
  // arcs").

  /// The ring has 2^bits arcs: all that are coarser are cut in two. And what belongs to buckets
  /// that parted from others is given to them (home_part.cpp). Every operation on an arc that
  /// others knew of first does the same. Error: those of engine::Db::commit(); some arcs are as
  /// before then.
  Status follow(unsigned bits);
  /// Gives dot logs and marks to the halves of the arcs that were cut. Called about once a second,
  /// and goes on where an error of the engine stopped it.
  Task<Status> finish_halving(Lane& lane);
  /// False while a part of the arc's dot log and marks is still with an arc that was cut, or marks
  /// are with the family that it has parted from (or are here and belong to one that parted).
  bool log_is_whole(ArcId arc) const;

 private:
  struct ArcState {
    DotSet seen;                ///< Of all changes queued so far, durable or not.
    DotSet durable;             ///< Of those that are as durable as they asked to be.
    std::uint64_t lives = 0;    ///< How often the clock was given up.
    std::uint64_t counter = 0;  ///< Of the last dot minted here in this run.
    /// The last dots minted here and their keys: known not to belong to any other key.
    std::deque<std::pair<Dot, std::string>> recent;
    bool unsettled = false;   ///< Some key of the arc may have a rest.
    bool new_rest = false;    ///< One has got a rest since settle() began to look.
    bool grown = false;       ///< `seen` grew since the last settle().
    Passed passed;            ///< Of all changes queued so far; part of every key's rest.
    std::size_t pending = 0;  ///< Changes queued and not yet durable.
    std::size_t parts = 0;    ///< Those of them that may change more than one key.
    bool heir = false;        ///< One of `parts` is what was under way when the bucket parted.
    bool synced = true;       ///< All that was queued is on the disk once nothing is pending.
    std::uint64_t last = 0;   ///< The number of its last commit.
    bool clock_row = false;   ///< There is one on the disk, or on the way there.
    bool stream_row = false;  ///< Readers were told to look for one.
    bool dropping = false;
    bool halved = false;        ///< A husk: its halves have all that it had.
    unsigned parted = 0;        ///< The youngest family that has taken its part with it.
    unsigned marks_parted = 0;  ///< The same, and the marks of its keys.
    Epoch looked_at = 0;        ///< The arc's change at which that was looked at last.
    std::uint64_t drops = 0;    ///< That have ended.
    Watch* watch = nullptr;
  };
  struct KeyState {
    ArcId arc;
    Object object;  ///< Its rest is without what `passed` says.
    bool loaded = false;
    bool unsettled = false;  ///< The index names it.
    std::size_t users = 0;
    std::size_t pending = 0;      ///< Changes queued and not yet durable.
    std::vector<Dot> on_its_way;  ///< What the clock learns by them.
  };
  using Keys = std::map<std::string, KeyState>;
  class Hold;
  class UnderWay;
  struct Draft;
  struct Changed;
  class Changes;
  struct PartDraft;
  using Holds = std::map<std::string_view, std::unique_ptr<Hold>>;

  Task<Status> load_key(ArcId arc, Keys::iterator key, Instant deadline = Instant::max());
  /// The same if memory has it; else error would_block.
  Status load_now(ArcId arc, Keys::iterator key);
  static void take_loaded(Keys::iterator key, LocalObject local);
  Task<Status> commit(Changes changes, engine::Durability durability = engine::Durability::disk,
                      UniqueFunction<void()> queued = {});
  void install(Changed& change);
  void installed(const Changed& change, bool durable);
  void count(const std::string& data_key, const Object& before, const Object& after,
             const Change& change) const;
  bool counts_losers(std::string_view data_key) const;
  cluster::Conflicts conflicts_of(std::string_view data_key) const;
  Status load_stamps();
  Stamp reserve_stamps(engine::Batch& batch) const;
  engine::Batch batch_of(const Changes& changes) const;
  void put_key(engine::Batch& batch, ArcId arc, const Keys::iterator& key,
               const Object& object) const;
  DotSet without_others(const ArcState& arc, const std::string& key, DotSet dots) const;

  Error too_busy() const;

  /// Merges the frame over the newest state. False: nothing is new, and what is known is durable.
  bool merge_frame(ArcId arc, Keys::iterator key, const Frame& frame, engine::Durability durability,
                   Changes& changes);

  // home_settle.cpp
  Task<void> settle_keys(ArcId arc, const std::vector<std::string>& keys);
  Changes settle_held(ArcId arc, const std::deque<Hold>& holds);

  // home_many.cpp
  struct Held;
  template <class Item>
  Task<void> hold_all(const std::vector<Item>& items, Instant deadline, Held& held);

  // home_write.cpp
  Result<Coordinated> write_key(LocalWrite& write, Keys::iterator key, Changes& changes);
  TimeSpan time_of(const LocalWrite& write) const;
  Result<Coordinated> coordinate_elsewhere(LocalWrite& write);
  Status decide(LocalWrite& write, const KeyState& key, Draft& draft, Coordinated& result);
  void date(Sibling& value, const Object& object, const LocalWrite& write);
  void replace(Object& object, DotSet& seen, Dot dot, LocalWrite& write);
  /// Takes away what replaced_attempts() names (kv/model/retries.hpp); the dot of that, if there
  /// was any.
  std::optional<Dot> remove_replaced(ArcState& arc, const std::string& key, Object& object,
                                     DotSet& seen);
  static void note_minted(ArcState& arc, Dot dot, const std::string& key);

  // home_transfer.cpp
  Status load_streams();
  Status admit(ArcId arc, Epoch epoch);
  Status admit_stream(ArcId arc, Epoch epoch);
  static DotSet fold_passed(const ArcState& arc, const std::string& key, Object& object);
  Task<Status> queue(ArcId arc, engine::Batch batch, UniqueFunction<void()> install);
  static void nothing_to_install() {}
  Task<Status> hold_changed(const StreamPart& part, const Watch* watch, Holds& holds,
                            Status& unread);
  PartDraft merge_frames(ArcState& arc, const StreamPart& part, const Holds& holds);
  Task<Status> commit_part(StreamPart part, Holds& holds);
  static void install_part(ArcState& arc, PartDraft& draft);
  void expect_stream_row(ArcState& arc);
  void release_stream_row(ArcState& arc);
  Task<Status> replace_passed(ArcId arc, Passed passed);
  Task<void> settle_streams(ArcId arc);
  static void forget(ArcState& arc, bool clock_row);

  // home_part.cpp
  Status arrive(ArcId arc);
  Status part(ArcId arc);
  Status give_parts(ArcId id, ArcState& arc, const cluster::View& view);
  Status drop_parts(ArcId id, ArcState& arc, const cluster::View& view);
  Status queue_now(engine::Batch batch);
  Status copy_log(engine::Batch& batch, ArcId from, const std::vector<ArcId>& parts,
                  const cluster::View& view) const;
  std::optional<ArcId> parted_from(ArcId arc, std::string_view data_key) const;
  bool owes_marks(ArcId arc) const;
  Task<void> give_all_marks(Lane& lane);
  Task<Status> give_marks_of(ArcId from, Lane& lane);
  Task<Status> give_marks(ArcId from, const std::vector<std::string>& keys);
  Task<void> settle_heirs();

  // home_halve.cpp
  Status enter(ArcId arc);
  bool cut_is_done(ArcId arc) const;
  Status halve(ArcId id, ArcState& whole);
  std::optional<ArcId> halved() const;

  Parts parts_;
  HybridClock stamps_;
  Stamp reserved_;  ///< On the disk: a later run begins behind it, whatever its wall clock says.
  std::map<ArcId, ArcState> arcs_;
  unsigned bits_ = 0;           ///< The ring has 2^bits arcs, as far as this loop has heard.
  bool uncut_ = false;          ///< Some arcs are coarser still: the engine did not take them in.
  std::uint64_t partings_ = 0;  ///< Grows when a bucket takes its part of a clock with it.
  std::vector<ArcId> halved_;   ///< Whose log and marks are still to be given to their halves.
  std::set<ArcId> alone_;       ///< Arcs whose other N must wait.
  Keys keys_;                   ///< Keys with work under way.
  KnownPlaces places_;          ///< Where buckets have keys on this disk.
  RepairedKeys repaired_;
  std::size_t under_way_ = 0;
  std::uint64_t commits_ = 0;         ///< Queued so far; numbers them.
  std::uint64_t synced_commits_ = 0;  ///< So many are certainly on the disk.
};

/// Borrows the store; made and destroyed on its loop.
class HomeStore::Alone {
 public:
  Alone(HomeStore& store, ArcId arc);
  ~Alone() { store_.alone_.erase(arc_); }
  Alone(const Alone&) = delete;
  Alone& operator=(const Alone&) = delete;
  bool holds() const { return store_.alone_.contains(arc_); }

 private:
  HomeStore& store_;
  ArcId arc_;
};

/// Borrows the store; made and destroyed on its loop.
class HomeStore::Watch {
 public:
  Watch(HomeStore& store, ArcId arc, std::string start, std::string end);
  ~Watch();
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

 private:
  friend class HomeStore;
  void note(const std::string& key);

  HomeStore& store_;
  ArcId arc_;
  Stretch stretch_;  // without a clock
  std::set<std::string> changed_;
};

}  // namespace ouro::kv
