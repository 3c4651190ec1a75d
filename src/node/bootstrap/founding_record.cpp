#include "node/bootstrap/founding_record.hpp"

#include "cluster/state/shared_fields.hpp"
#include "node/bootstrap/probe.hpp"
#include "node/storage.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace ouro::cluster {

void fields(auto& io, Founder& v) {
  Member& own = v.member;
  io(v.id, fixed_width(own.instance), at_most(own.name, StateLimits::name_bytes),
     at_most(own.host, StateLimits::host_bytes), own.http_port, own.peer_port, own.features,
     v.seat);
}
void fields(auto& io, Founding& v) {
  io(fixed_width(v.founding_id), fixed_width(v.cluster), fixed_width(v.hash_seed), v.arcs,
     v.defaults, v.feature_level, at_most(v.founders, StateLimits::members));
}

}  // namespace ouro::cluster

namespace ouro::node {

/// The regions of the founders and `autopilot` end a record or message, and are omitted if unset.
void founder_region_fields(auto& io, std::optional<cluster::Founding>& founding) {
  if (!founding) return;
  const auto has_region = [](const cluster::Founder& founder) { return !founder.region.empty(); };
  if (!io.trailing(founding->autopilot || std::ranges::any_of(founding->founders, has_region)))
    return;
  for (cluster::Founder& founder : founding->founders)
    io(at_most(founder.region, cluster::StateLimits::name_bytes));
  if (io.trailing(founding->autopilot)) io(founding->autopilot);
}

void fields(auto& io, Ballot& v) { io(v.round, fixed_width(v.proposer)); }
void fields(auto& io, FoundingRecord& v) {
  io(fixed_width(v.instance), fixed_width(v.settings_hash), v.promised, v.accepted_in, v.accepted,
     v.cluster_seen, v.admission_requested);
  founder_region_fields(io, v.accepted);
}
void fields(auto& io, BallotRequest& v) {
  io(fixed_width(v.acceptor), fixed_width(v.settings_hash), v.ballot, v.value);
  founder_region_fields(io, v.value);
}
void fields(auto& io, Vote& v) {
  io(v.granted, v.promised, v.accepted_in, v.accepted);
  founder_region_fields(io, v.accepted);
}

namespace {

constexpr std::uint8_t founding_record_format = 1;
constexpr std::string_view founding_record_key = "bootstrap";

bool can_be_founded(const std::optional<cluster::Founding>& value) {
  return !value || (value->founding_id != 0 && cluster::found(*value).has_value());
}

}  // namespace

std::optional<NodeId> FoundingRecord::accepted_as() const {
  if (!accepted) return std::nullopt;
  for (const cluster::Founder& founder : accepted->founders)
    if (founder.member.instance == instance) return founder.id;
  return std::nullopt;
}

Vote cast_vote(FoundingRecord& record, const BallotRequest& request) {
  Vote vote;
  vote.granted = !record.cluster_seen && request.acceptor == record.instance &&
                 request.settings_hash == record.settings_hash && request.ballot >= record.promised;
  if (vote.granted) {
    record.promised = request.ballot;
    if (request.value) {
      record.accepted_in = request.ballot;
      record.accepted = request.value;
    } else {
      vote.accepted_in = record.accepted_in;
      vote.accepted = record.accepted;
    }
  }
  vote.promised = record.promised;
  return vote;
}

Result<std::optional<FoundingRecord>> read_founding_record(engine::Db& meta) {
  const auto row = meta.get(system_table, founding_record_key);
  if (!row) return row.error();
  const auto& bytes = *row;
  if (!bytes) return std::optional<FoundingRecord>();
  FieldDecoder<> reader(bytes->view());
  std::uint8_t format = 0;
  reader(format);
  if (reader.ok() && format != founding_record_format)
    return Error{ErrorCode::unsupported, "the data directory's bootstrap record has format " +
                                             std::to_string(format) + ": start a newer ouro"};
  FoundingRecord record;
  reader(record);
  if (!reader.done() || record.instance == 0)
    return Error{ErrorCode::corruption, "the data directory's bootstrap record is corrupt"};
  return std::optional(std::move(record));
}

Status write_founding_record(engine::Db& meta, const FoundingRecord& record) {
  std::string bytes = encode_fields(founding_record_format, record);
  engine::Batch batch;
  batch.put(system_table, std::string(founding_record_key), std::move(bytes));
  const auto written = meta.commit_sync(std::move(batch), engine::Durability::disk);
  return written ? Status() : Status(written.error());
}

Message encode_ballot(const BallotRequest& request) {
  return make_message(BootstrapMessage::ballot, encode_fields(request));
}

Message encode_vote(const Vote& vote) {
  return make_message(BootstrapMessage::vote, encode_fields(vote));
}

Result<BallotRequest> decode_ballot(const Message& message) {
  BallotRequest request;
  if (!has_kind(message, BootstrapMessage::ballot) || !decode_fields(message.meta, request) ||
      !can_be_founded(request.value))
    return Error{ErrorCode::corruption, "malformed bootstrap ballot"};
  return request;
}

Result<Vote> decode_vote(const Message& message) {
  Vote vote;
  if (!has_kind(message, BootstrapMessage::vote) || !decode_fields(message.meta, vote) ||
      !can_be_founded(vote.accepted))
    return Error{ErrorCode::corruption, "malformed bootstrap vote"};
  return vote;
}

}  // namespace ouro::node
