// The votes that a relay appends to its reply; see wire.hpp.
#include "kv/wire/proto_messages.hpp"
#include "kv/wire/wire.hpp"

#include <utility>

namespace ouro::kv {
namespace {

constexpr std::uint32_t votes_tag = proto::bytes(6);  // of ApplyReply
namespace vote_tag {
constexpr std::uint32_t node = proto::number(1), error = proto::number(2),
                        holder = proto::number(3), context = proto::bytes(4);
}

}  // namespace

void add_votes(Message& reply, std::span<const RelayedVote> votes) {
  for (const RelayedVote& vote : votes) {
    const std::string context =
        vote.context.empty() ? std::string() : proto::bytes_of(vote.context);
    std::string fields;
    {
      proto::FieldWriter out(fields, 4, context.size());
      out.put(vote_tag::node, to_integer(vote.node));
      if (vote.error) out.put(vote_tag::error, static_cast<std::uint32_t>(*vote.error));
      if (vote.holder) out.put(vote_tag::holder, to_integer(*vote.holder));
      out.put(vote_tag::context, context);
    }
    proto::FieldWriter(reply.meta, 1, fields.size()).put(votes_tag, fields);
  }
}

Result<std::vector<RelayedVote>> decode_votes(const MessageView& reply) {
  // The old and the new replicas of one region.
  constexpr std::size_t votes_max = 2 * cluster::RegionLimits::all_replicas;
  std::vector<RelayedVote> votes;
  bool valid = true;
  const auto take = [&](const proto::Field& field) {
    RelayedVote& vote = votes.back();
    if (field.tag == vote_tag::node) vote.node = NodeId{field.value32()};
    if (field.tag == vote_tag::error) vote.error = proto::error_code_of(field.value32());
    if (field.tag == vote_tag::holder) vote.holder = NodeId{field.value32()};
    if (field.tag != vote_tag::context) return;
    Result<DotSet> context = proto::dots_of(field.text);
    if (context)
      vote.context = std::move(*context);
    else
      valid = false;
  };
  const bool read = proto::unpack(MessageKind::apply_reply, reply, [&](const proto::Field& field) {
    if (field.tag != votes_tag || !valid) return;
    votes.emplace_back();
    if (votes.size() > votes_max || !proto::for_each_field(field.text, take)) valid = false;
  });
  if (!read || !valid) return proto::undecodable(reply);
  return votes;
}

}  // namespace ouro::kv
