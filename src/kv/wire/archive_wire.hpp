// The messages with which a node reads from the archive of another (docs/formats/peer-messages.md).
#pragma once

#include "base/result.hpp"
#include "kv/model/archived_request.hpp"
#include "runtime/message.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ouro::kv {

struct ArchiveQuery {
  static constexpr std::size_t ids_max = 2048;
  std::vector<std::uint64_t> ids{};  ///< ArchiveRowKey::id of each wanted record.
};

struct ArchiveMatch {
  std::uint64_t id = 0;
  ArchivedRequest record{};
};

struct ArchiveReply {
  std::vector<ArchiveMatch> matches{};
};

Message encode(const ArchiveQuery& query);
Message encode_archive_reply(const Result<ArchiveReply>& reply);

/// Errors: corruption for what does not decode; for the reply also the peer's error.
Result<ArchiveQuery> decode_archive_query(const Message& message);
Result<ArchiveReply> decode_archive_reply(const Message& message);

}  // namespace ouro::kv
