// What the messages of own coding between nodes have in common: kinds, errors, clocks, arcs.
#pragma once

#include "base/coding.hpp"
#include "base/result.hpp"
#include "kv/model/dot_set.hpp"
#include "kv/model/storage_key.hpp"
#include "kv/model/strict_reader.hpp"
#include "runtime/message.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace ouro::kv::wire_parts {

/// `Kind`: one of the enumerations of Message::kind.
template <class Kind>
Message message_of(Kind kind, std::string meta) {
  Message message;
  message.kind = static_cast<std::uint16_t>(kind);
  message.meta = std::move(meta);
  return message;
}
template <class Kind>
bool is(const Message& message, Kind kind) {
  return message.kind == static_cast<std::uint16_t>(kind);
}

/// The error of a message that does not decode.
Error malformed(const Message& message);

SharedBytes attachment_of(const Message& message);
/// Clocks have a million intervals at worst, which metadata has no room for.
void attach_clock(Message& message, const DotSet& clock);
Result<DotSet> attached_clock(const Message& message);

/// False if they do not decode.
bool read_dots(Reader& reader, DotSet& dots);

/// The largest number of a family of buckets.
constexpr std::uint64_t family_max =
    cluster::own_family(cluster::births_max, cluster::own_families_from - 1);
void put_arc(std::string& meta, ArcId arc);
ArcId read_arc(Reader& reader);

/// The meta of a reply that says only what went wrong. One that went well begins with the byte 0.
std::string error_bytes(const Error& error);
/// The head of every reply: 0, or an error and its sentence.
Status read_error(const Message& message, Reader& reader, StrictReader& strict);

}  // namespace ouro::kv::wire_parts
