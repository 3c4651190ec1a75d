#include "kv/many_keys.hpp"

#include "runtime/coroutine.hpp"

#include <utility>

namespace ouro::kv {

Task<Message> ManyKeys::answer(NodeId from, Message request, Instant deadline) {
  if (PageSource::is_request(request.kind)) return source_.answer(std::move(request), deadline);
  if (FeedSource::is_request(request.kind)) return changes_.answer(std::move(request), deadline);
  if (BackupPath::is_request(request.kind)) return backups_.answer(std::move(request), deadline);
  return others_.answer(from, std::move(request), deadline);
}

}  // namespace ouro::kv
