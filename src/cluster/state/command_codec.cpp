#include "cluster/state/command_codec.hpp"

#include "cluster/state/access_fields.hpp"
#include "cluster/state/boot_numbers.hpp"
#include "cluster/state/shared_fields.hpp"

#include <array>
#include <utility>

namespace ouro::cluster {
namespace {

// A kind's number is its place in CommandBody plus one; new ones are added at the end. The form
// counts the versions of one kind's fields.
constexpr std::uint8_t form = 1;

template <class Io, class Value>
void registration_fields(Io& io, Value& registration) {
  io.fixed64(registration.instance);
  io.fixed64(registration.run);
  io.number(registration.boot);
  io.text(registration.host, StateLimits::host_bytes);
  io.number(registration.http_port);
  io.number(registration.peer_port);
  features_fields(io, registration.features);
}

template <class Io, class Body>
void join_fields(Io& io, Body& body) {
  registration_fields(io, body.registration);
  io.text(body.name, StateLimits::name_bytes);
  seat_fields(io, body.seat);
  io.later(!body.key.empty(), [&] { io.text(body.key, StateLimits::node_key_bytes); });
}

template <class Io, class Body>
void node_key_fields(Io& io, Body& body) {
  io.number(body.node);
  io.text(body.key, StateLimits::node_key_bytes);
}

template <class Io, class Body>
void register_fields(Io& io, Body& body) {
  io.number(body.node);
  registration_fields(io, body.registration);
  io.later(!body.earlier_boots.empty(), [&] {
    io.sequence(body.earlier_boots, earlier_boots_max, [&io](auto& boot) { io.number(boot); });
  });
}

template <class Io, class Value>
void arcs_fields(Io& io, Value& body) {
  io.number(body.change);
  io.sequence(body.arcs, ring::arc_count_max, [&io](auto& arc) { io.number(arc); });
}

template <class Io, class Body>
void names_fields(Io& io, Body& body) {
  io.sequence(body.names, StateLimits::bucket_names,
              [&io](auto& name) { io.text(name, StateLimits::bucket_name_bytes); });
}

template <class Io, class Body>
void covered_fields(Io& io, Body& body) {
  io.number(body.change);
  io.number(body.session);
  io.number(body.arc);
  io.number(body.node);
  io.fixed64(body.hash);
}

template <class Io, class Body>
void set_bucket_fields(Io& io, Body& body) {
  io.text(body.name, StateLimits::bucket_name_bytes);
  properties_fields(io, body.properties);
  io.later(body.content != BucketContent::unknown || body.hold != 0, [&] {
    io.number(body.content, static_cast<std::uint64_t>(BucketContent::unseen));
    io.number(body.hold);
  });
}

template <class Io, class Body>
void hold_bucket_fields(Io& io, Body& body) {
  io.text(body.name, StateLimits::bucket_name_bytes);
  io.number(body.release);
}

template <class Io, class Body>
void plan_fields(Io& io, Body& body) {
  io.fixed64(body.hash);
  owners_fields(io, body.target);
}

template <class Io, class Body>
void close_boots_fields(Io& io, Body& body) {
  io.number(body.sealed);
  digests_fields(io, body.digests);
}

template <class Kind>
constexpr bool is_strong_command =
    std::is_same_v<Kind, CreateStrong> || std::is_same_v<Kind, ReportShard> ||
    std::is_same_v<Kind, RecoverShards> || std::is_same_v<Kind, RaiseEra>;

template <class Io, class Body>
void strong_command_fields(Io& io, Body& body) {
  using Kind = std::remove_const_t<Body>;
  if constexpr (std::is_same_v<Kind, CreateStrong>) {
    io.text(body.name, StateLimits::bucket_name_bytes);
    io.number(body.step, static_cast<std::uint64_t>(CreateStep::cancel));
    io.number(body.since);
    properties_fields(io, body.properties);
  } else if constexpr (std::is_same_v<Kind, ReportShard>) {
    io.text(body.name, StateLimits::bucket_name_bytes);
    io.number(body.shard);
    io.number(body.group);
    io.number(body.wanted_at);
    io.number(body.sealed, 1);
  } else if constexpr (std::is_same_v<Kind, RecoverShards>) {
    io.text(body.name, StateLimits::bucket_name_bytes);
    io.number(body.era);
    const auto number = [&io](auto& value) { io.number(value); };
    io.map(body.survivors, shards_max, number, number);
  } else {
    io.number(body.above);
    io.text(body.bucket, StateLimits::bucket_name_bytes);
  }
}

// One overload serves both directions: Body is const when it is written.
template <class Io, class Body>
void body_fields(Io& io, Body& body) {
  using Kind = std::remove_const_t<Body>;
  if constexpr (std::is_same_v<Kind, Join>) {
    join_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, SetNodeKey>) {
    node_key_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, ChangeAccess>) {
    change_access_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, Register>) {
    register_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, StageLeave> || std::is_same_v<Kind, Unstage>) {
    io.number(body.node);
  } else if constexpr (std::is_same_v<Kind, StageReplace>) {
    io.number(body.old);
    io.number(body.node);
  } else if constexpr (std::is_same_v<Kind, StageWeight>) {
    io.number(body.node);
    io.number(body.weight);
  } else if constexpr (std::is_same_v<Kind, StageZone>) {
    io.number(body.node);
    io.text(body.zone, StateLimits::name_bytes);
  } else if constexpr (std::is_same_v<Kind, CommitPlan>) {
    plan_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, StartArcs> || std::is_same_v<Kind, FinishArcs>) {
    arcs_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, Covered>) {
    covered_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, Abort>) {
    io.number(body.change);
  } else if constexpr (std::is_same_v<Kind, ForgetLost>) {
    io.sequence(body.nodes, StateLimits::members, [&io](auto& node) { io.number(node); });
    io.number(body.accept_data_loss, 1);
  } else if constexpr (std::is_same_v<Kind, SetBucket>) {
    set_bucket_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, DropBucket> || std::is_same_v<Kind, TruncateBucket>) {
    io.text(body.name, StateLimits::bucket_name_bytes);
  } else if constexpr (std::is_same_v<Kind, HoldBucket>) {
    hold_bucket_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, SetDefaults>) {
    properties_fields(io, body.properties);
  } else if constexpr (std::is_same_v<Kind, DoubleArcs>) {
    io.number(body.arcs);
  } else if constexpr (std::is_same_v<Kind, SetFeatureLevel>) {
    io.number(body.level);
  } else if constexpr (std::is_same_v<Kind, CloseBoots>) {
    close_boots_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, CloseNames>) {
    names_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, ForgetNames>) {
    io.number(body.closed);
    names_fields(io, body);
  } else if constexpr (std::is_same_v<Kind, RecordBackup>) {
    backup_record_fields(io, body.backup);
  } else if constexpr (is_strong_command<Kind>) {
    strong_command_fields(io, body);
  } else {
    static_assert(std::is_same_v<Kind, SealBoots>);
  }
}

template <std::size_t... Kinds>
CommandBody empty_body(std::size_t kind, std::index_sequence<Kinds...>) {
  static const std::array<CommandBody, sizeof...(Kinds)> bodies{
      CommandBody(std::in_place_index<Kinds>)...};
  return bodies.at(kind);
}

}  // namespace

std::string encode_command(const Command& command) {
  std::string bytes;
  put_fixed(bytes, static_cast<std::uint8_t>(command.body.index() + 1));
  put_fixed(bytes, form);
  FieldWriter writer(bytes);
  origin_fields(writer, command.origin);
  std::visit([&](const auto& body) { body_fields(writer, body); }, command.body);
  return bytes;
}

Result<Command> decode_command(std::string_view bytes) {
  constexpr std::size_t kinds = std::variant_size_v<CommandBody>;
  if (bytes.size() < 2)
    return Error{ErrorCode::corruption, "a command of the metadata log is too short"};
  const auto kind = load_fixed<std::uint8_t>(bytes.data());
  const auto version = load_fixed<std::uint8_t>(bytes.data() + 1);
  if (kind < 1 || kind > kinds || version != form)
    return Error{ErrorCode::unsupported,
                 "the metadata log has a command of kind " + std::to_string(kind) + ", version " +
                     std::to_string(version) +
                     ", which this build does not know: start a newer ouro"};
  Command command;
  command.body = empty_body(kind - 1u, std::make_index_sequence<kinds>());
  FieldReader reader(bytes.substr(2));
  origin_fields(reader, command.origin);
  std::visit([&](auto& body) { body_fields(reader, body); }, command.body);
  if (!reader.finished() || encode_command(command) != bytes)
    return Error{ErrorCode::corruption,
                 "a command of kind " + std::to_string(kind) + " in the metadata log is corrupt"};
  return command;
}

}  // namespace ouro::cluster
