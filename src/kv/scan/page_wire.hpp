// Pages as nodes send them to each other.
//
// Own coding (docs/formats.md, "Scan messages"), for a page has thousands of small parts; on
// PeerLane::bulk. What follows the known fields is of a later version and ignored.
#pragma once

#include "base/coding.hpp"
#include "base/result.hpp"
#include "kv/scan/page.hpp"
#include "runtime/message.hpp"

#include <cstdint>
#include <string>

namespace ouro::kv {

/// That one message may ask for or tell.
constexpr std::uint64_t page_keys_max = 65'536;

/// Message::kind. For ever.
enum class ScanKind : std::uint16_t {
  page = 60,
  look = 61,
  page_reply = 62,  ///< To both.
  names = 63,
  names_reply = 64,
  /// A PageOrder with `whole`. It is a kind of its own so that older nodes reject it.
  whole_page = 65,
  buckets = 66,  ///< See kv/backup/bucket_names.hpp.
  buckets_reply = 67,
};

// A value as all these messages have it.
void put_value(std::string& out, const PageValue& value);
/// False if it does not decode. Its bytes are a part of `all`, which `reader` reads.
bool read_value(Reader& reader, const SharedBytes& all, PageValue& value);

Message encode(const PageOrder& order);
Message encode(const LookOrder& order);
Message encode_reply(const Result<Page>& page);

/// Errors: corruption for what does not decode; for the reply also the error that the peer
/// answered.
Result<PageOrder> decode_page_order(const Message& message);
Result<LookOrder> decode_look_order(const Message& message);
Result<Page> decode_page(const Message& message);

}  // namespace ouro::kv
