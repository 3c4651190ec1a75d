// What nodes ask each other about keys, as values, and their bytes (messages.proto).
#pragma once

#include "base/byte_slice.hpp"
#include "base/node_id.hpp"
#include "base/result.hpp"
#include "kv/journey.hpp"
#include "kv/model/archived_request.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/merge.hpp"
#include "kv/model/object.hpp"
#include "kv/model/text_record.hpp"
#include "kv/request.hpp"
#include "kv/wire/message_view.hpp"
#include "kv/wire/rpc.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace ouro::kv {

/// A client's write on its way to its coordinator.
struct WriteOrder {
  Epoch epoch = 0;
  KeyName name;
  bool removes = false;
  SharedBytes value;
  std::string content_type;
  std::optional<std::string> context;
  std::optional<unsigned> w;
  WriteTerms terms;
  std::optional<std::uint64_t> ttl_seconds;
  std::string meta;
  bool last_resort = false;  ///< As LocalWrite::last_resort.
  bool is_record = false;    ///< `value` holds several values; see Together::put_record().
  Update update = Update::replace;
  TraceContext trace{};
  /// The region of the node that received the request. Only in a cluster with regions.
  std::optional<cluster::RegionId> origin{};
  /// When the origin stops waiting, by the cluster's time; 0: not stated. The timeout of a message
  /// starts when it is received, so it does not cover the time in a paused node's socket.
  WallTime not_after = 0;
};

/// Asks the receiver of an ApplyOrder to pass it on to the other replicas of its region.
struct RelayTerms {
  Dot dot;             ///< Of the write, for its hints.
  bool votes = false;  ///< The reply waits for these replicas, and reports their votes.
  bool sloppy = true;  ///< Fallback nodes may keep their hints.

  bool operator==(const RelayTerms&) const = default;
};

/// What became of a relayed write at one replica.
struct RelayedVote {
  NodeId node{};
  std::optional<ErrorCode> error{};  ///< Absent: the replica has the write.
  std::optional<NodeId> holder{};    ///< Of a hint for it.
  DotSet context{};                  ///< As FrameResult::context.

  bool operator==(const RelayedVote&) const = default;
};

/// "Merge this frame."
struct ApplyOrder {
  static const Rpc<ApplyOrder, void> rpc;
  Epoch epoch = 0;
  std::string data_key;
  std::uint32_t n = 0;
  Frame frame;
  /// What the answer promises. Only a write that a client waits for may ask for less than the disk.
  cluster::Durability durability = cluster::Durability::disk;
  TraceContext trace{};
  std::optional<Dot> unconditional{};  ///< As AddressedFrame::unconditional.
  SharedBytes record_head{};           ///< As AddressedFrame::record_head; encoded if it is empty.
  std::optional<RelayTerms> relay{};   ///< Decoded, but encoded by add_relay() only.
};

/// "What do you hold?"
struct FetchOrder {
  static const Rpc<FetchOrder, struct FetchAnswer> rpc;
  Epoch epoch = 0;
  std::string data_key;
  std::uint32_t n = 0;
  bool digest_only = false;
  bool kept = false;   ///< Of a node that is no replica: what it keeps for those that are.
  WallTime as_of = 0;  ///< Values that expired before are absent, by the reader's clock.
  TraceContext trace{};
  bool global = false;            ///< The response counts in a quorum over several regions.
  std::uint64_t request_key = 0;  ///< RequestId::key to look up in the archive; 0: none.
  /// Unless it is whole, the response may have partial values.
  ByteSlice slice{};

  ByteSlice wanted() const { return digest_only ? no_bytes : slice; }
};

struct FetchAnswer {
  std::uint64_t digest = 0;
  DotSet context;
  std::optional<Object> object;                       ///< Absent if only the digest was asked for.
  bool unconfirmed = false;                           ///< See Homes::unconfirmed().
  std::shared_ptr<const ArchivedRequest> archived{};  ///< For FetchOrder::request_key, or null.
};

/// `trace` of an order is not encoded: each replica is told of another span, by this.
void add_trace(Message& request, const TraceContext& trace);

/// Turns an encoded ApplyOrder, whose frame has these `names`, into one for a relay.
void add_relay(Message& request, const RelayTerms& terms, std::span<const Dot> names);
/// Appends to an encoded reply to an ApplyOrder.
void add_votes(Message& reply, std::span<const RelayedVote> votes);
/// Error corruption for what does not decode.
Result<std::vector<RelayedVote>> decode_votes(const MessageView& reply);

/// The answer to a request that was not understood.
Message refusal();

Message encode(const WriteOrder& order);
Message encode(const ApplyOrder& order);
Message encode(const FetchOrder& order);
/// Of `journey` it tells the times that only the coordinator knows.
Message encode_write_reply(const Outcome<Written>& outcome, const Journey& journey = {});
/// `clock`: the machine's wall time, which is part of the format although no node reads it.
/// `context`: as FrameResult::context.
Message encode_apply_reply(const Status& status, Epoch epoch, WallTime clock = 0,
                           const DotSet& context = {});
Message encode_fetch_reply(const Result<FetchAnswer>& answer, Epoch epoch);

/// Errors: corruption for what does not decode; for replies also the error that the peer answered.
Result<WriteOrder> decode_write(const MessageView& message);
Result<ApplyOrder> decode_apply(const MessageView& message, Folding folding = Folding::off);
Result<FetchOrder> decode_fetch(const MessageView& message);
/// `journey`: gets the times that the coordinator told.
Result<Outcome<Written>> decode_write_reply(const MessageView& message, Journey* journey = nullptr);
/// `context`: set to the one that the replica reported, if it did.
Status decode_apply_reply(const MessageView& message, DotSet* context = nullptr);
Result<FetchAnswer> decode_fetch_reply(const MessageView& message);

}  // namespace ouro::kv
