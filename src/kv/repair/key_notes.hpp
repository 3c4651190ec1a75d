// The messages that carry KeyNotes (docs/formats.md, "Comparison messages").
#pragma once

#include "base/result.hpp"
#include "kv/repair/forensics.hpp"
#include "runtime/message.hpp"
#include "runtime/message_kinds.hpp"

#include <cstdint>
#include <string>

namespace ouro::kv {

struct NotesOrder {
  ArcId arc;
  std::string data_key;
};

Message encode(const NotesOrder& order);
Message encode_reply(const Result<KeyNotes>& answer);
Result<NotesOrder> decode_notes(const Message& message);
Result<KeyNotes> decode_notes_reply(const Message& message);

}  // namespace ouro::kv
