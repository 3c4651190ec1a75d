#include "node/bootstrap/founding_record.hpp"

#include "cluster/state/shared_fields.hpp"
#include "node/bootstrap/probe.hpp"
#include "node/storage.hpp"

#include <string>
#include <utility>

namespace ouro::node {
namespace {

constexpr std::uint8_t founding_record_format = 1;
constexpr std::string_view founding_record_key = "bootstrap";

template <class Io, class Value>
void ballot_fields(Io& io, Value& ballot) {
  io.number(ballot.round);
  io.fixed64(ballot.proposer);
}

template <class Io, class Value>
void founder_fields(Io& io, Value& founder) {
  io.number(founder.id);
  io.fixed64(founder.member.instance);
  io.text(founder.member.name, cluster::StateLimits::name_bytes);
  io.text(founder.member.host, cluster::StateLimits::host_bytes);
  io.number(founder.member.http_port);
  io.number(founder.member.peer_port);
  cluster::features_fields(io, founder.member.features);
  cluster::seat_fields(io, founder.seat);
}

template <class Io, class Value>
void founding_fields(Io& io, Value& value) {
  io.optional(value, [&io](auto& founding) {
    io.fixed64(founding.founding_id);
    io.fixed64(founding.cluster);
    io.fixed64(founding.hash_seed);
    io.number(founding.arcs);
    cluster::properties_fields(io, founding.defaults);
    io.number(founding.feature_level);
    io.sequence(founding.founders, cluster::StateLimits::members,
                [&io](auto& founder) { founder_fields(io, founder); });
  });
}

template <class Io, class Value>
void founding_record_fields(Io& io, Value& record) {
  io.fixed64(record.instance);
  io.fixed64(record.settings_hash);
  ballot_fields(io, record.promised);
  ballot_fields(io, record.accepted_in);
  founding_fields(io, record.accepted);
  io.number(record.cluster_seen, 1);
  io.number(record.admission_requested, 1);
}

template <class Io, class Value>
void ballot_request_fields(Io& io, Value& request) {
  io.fixed64(request.acceptor);
  io.fixed64(request.settings_hash);
  ballot_fields(io, request.ballot);
  founding_fields(io, request.value);
}

template <class Io, class Value>
void vote_fields(Io& io, Value& vote) {
  io.number(vote.granted, 1);
  ballot_fields(io, vote.promised);
  ballot_fields(io, vote.accepted_in);
  founding_fields(io, vote.accepted);
}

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
  cluster::FieldReader reader(bytes->view());
  std::uint8_t format = 0;
  reader.number(format);
  if (reader.ok() && format != founding_record_format)
    return Error{ErrorCode::unsupported, "the data directory's bootstrap record has format " +
                                             std::to_string(format) + ": start a newer ouro"};
  FoundingRecord record;
  founding_record_fields(reader, record);
  if (!reader.finished() || record.instance == 0)
    return Error{ErrorCode::corruption, "the data directory's bootstrap record is corrupt"};
  return std::optional(std::move(record));
}

Status write_founding_record(engine::Db& meta, const FoundingRecord& record) {
  std::string bytes;
  cluster::FieldWriter writer(bytes);
  writer.number(founding_record_format);
  founding_record_fields(writer, record);
  engine::Batch batch;
  batch.put(system_table, std::string(founding_record_key), std::move(bytes));
  const auto written = meta.commit_sync(std::move(batch), engine::Durability::disk);
  return written ? Status() : Status(written.error());
}

Message encode_ballot(const BallotRequest& request) {
  Message message;
  message.kind = static_cast<std::uint16_t>(BootstrapMessage::ballot);
  cluster::FieldWriter writer(message.meta);
  ballot_request_fields(writer, request);
  return message;
}

Message encode_vote(const Vote& vote) {
  Message message;
  message.kind = static_cast<std::uint16_t>(BootstrapMessage::vote);
  cluster::FieldWriter writer(message.meta);
  vote_fields(writer, vote);
  return message;
}

Result<BallotRequest> decode_ballot(const Message& message) {
  BallotRequest request;
  cluster::FieldReader reader(message.meta);
  ballot_request_fields(reader, request);
  if (!has_kind(message, BootstrapMessage::ballot) || !reader.finished() ||
      !can_be_founded(request.value))
    return Error{ErrorCode::corruption, "malformed bootstrap ballot"};
  return request;
}

Result<Vote> decode_vote(const Message& message) {
  Vote vote;
  cluster::FieldReader reader(message.meta);
  vote_fields(reader, vote);
  if (!has_kind(message, BootstrapMessage::vote) || !reader.finished() ||
      !can_be_founded(vote.accepted))
    return Error{ErrorCode::corruption, "malformed bootstrap vote"};
  return vote;
}

}  // namespace ouro::node
