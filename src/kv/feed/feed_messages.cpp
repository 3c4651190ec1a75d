#include "kv/feed/feed_messages.hpp"

#include "kv/wire/wire_parts.hpp"

namespace ouro::kv {
namespace {

using namespace wire_parts;

constexpr std::uint64_t arcs_max = ring::arc_count_max;
constexpr std::uint64_t keys_max = 65'536;

auto tags_field(std::vector<BucketTag>& tags) {
  return sequence_of(tags, bucket_tag_count, at_most(bucket_tag_count - 1));
}

}  // namespace

void fields(auto& io, ActivityOrder& v) {
  io(fixed_width(v.run), v.after);
  bool by_bucket = true;  // without it, release 0.8.0 responds to the writes of all buckets
  io(bit_flags(by_bucket));
}
void fields(auto& io, Activity& v) {
  io(fixed_width(v.run), v.last, sequence_of(v.arcs, arcs_max, at_most(arcs_max - 1)));
  if (!io.trailing(v.written.has_value())) return;
  io(tags_field(v.written ? *v.written : v.written.emplace()));
}
void fields(auto& io, ArcTold& v) { io(at_most(v.arc, arcs_max - 1), v.told); }
void fields(auto& io, ChangesOrder& v) {
  std::uint64_t clocks_only = v.clocks_only ? 1 : 0;
  io(v.epoch, at_most(v.arc_count, arcs_max), at_most(v.n, family_max), v.bucket, v.generation,
     v.prefix, clocks_only);
  if (io.decoding) v.clocks_only = clocks_only != 0;
  if (io.trailing(!v.tags.empty())) io(tags_field(v.tags));
}
void fields(auto& io, ChangedKey& v) { io(v.data_key, v.dots); }
void fields(auto& io, ArcNews& v) {
  io(at_most(v.arc, arcs_max - 1), bit_flags(v.more), v.seen, v.others, at_most(v.keys, keys_max));
}

// Clocks can be too large for the meta.
void attachment_fields(auto& io, ChangesOrder& v) { io(at_most(v.arcs, arcs_max)); }
void attachment_fields(auto& io, std::vector<ArcNews>& v) { io(at_most(v, arcs_max)); }

namespace {

Message encode_activity_order(const ActivityOrder& order) {
  Message message = to_wire(FeedKind::activity, order);
  message.parks = true;
  return message;
}

Result<ActivityOrder> decode_activity_order(const Message& message) {
  return from_wire<ActivityOrder, Syntax::extensible>(FeedKind::activity, message);
}

// This response has no status, so an error has the kind of the other.
Message encode_activity(const Result<Activity>& activity) {
  if (!activity) return encode_reply<ChangesOrder>(activity.error());
  return to_wire(FeedKind::activity_reply, *activity);
}

Result<Activity> decode_activity(const Message& message) {
  return from_wire<Activity, Syntax::extensible>(FeedKind::activity_reply, message);
}

}  // namespace

constinit const Rpc<ActivityOrder, Activity> ActivityOrder::rpc{
    {FeedKind::activity, encode_activity_order, decode_activity_order},
    {FeedKind::activity_reply, encode_activity, decode_activity}};
constinit const Rpc<ChangesOrder, std::vector<ArcNews>> ChangesOrder::rpc{
    extensible_codec<FeedKind::changes>, extensible_codec<FeedKind::changes_reply>};

}  // namespace ouro::kv
