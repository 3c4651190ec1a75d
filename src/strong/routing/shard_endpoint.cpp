#include "strong/routing/shard_endpoint.hpp"

#include "runtime/loop_queue.hpp"
#include "runtime/post.hpp"
#include "runtime/reply.hpp"

#include <map>
#include <utility>

namespace ouro::strong {
namespace {

constexpr Duration barrier_poll = std::chrono::milliseconds(5);

Task<ShardReply> serve_in_turn(LoopQueue& queue, StepSize size, Task<ShardReply> serving) {
  if (!queue.try_inline(size)) co_await queue.turn();
  co_return co_await std::move(serving);
}

}  // namespace

bool ShardEndpoint::try_start(NodeId from, Message& request, Instant /*deadline*/,
                              Respond& respond) {
  if (!has_kind(request, ShardMessage::packets)) return false;
  respond(take_packets(from, request));
  return true;
}

Message ShardEndpoint::take_packets(NodeId from, const Message& request) {
  if (auto bundle = read_bundle(from, parts_.self, request)) deliver(from, std::move(*bundle));
  return to_message(ShardReply());
}

Task<Message> ShardEndpoint::answer(NodeId from, Message request, Instant deadline) {
  if (has_kind(request, ShardMessage::packets)) co_return take_packets(from, request);
  const ShardReply reply = co_await handle(from, std::move(request), deadline);
  co_return to_message(reply);
}

Task<ShardReply> ShardEndpoint::handle(NodeId from, Message request, Instant deadline) {
  if (has_kind(request, ShardMessage::call)) {
    if (auto call = read_call(request)) co_return co_await serve(std::move(*call), deadline);
  } else if (has_kind(request, ShardMessage::chunk)) {
    if (auto chunk = read_chunk(request)) {
      Host& host = host_of(chunk->id);
      auto receiving = on_executor(host.loop().executor(), host.receive(from, std::move(*chunk)));
      co_return co_await std::move(receiving);
    }
  } else if (has_kind(request, ShardMessage::entries)) {
    if (auto entries = read_missed_entries(from, parts_.self, request)) {
      Host& host = host_of(entries->id);
      auto receiving = on_executor(host.loop().executor(), host.receive(std::move(*entries)));
      co_return co_await std::move(receiving);
    }
  } else if (has_kind(request, ShardMessage::row)) {
    if (auto row = read_row_request(request)) {
      Host& host = host_of(row->id);
      auto reading = on_executor(host.loop().executor(), host.read_row(std::move(*row)));
      co_return co_await std::move(reading);
    }
  } else if (has_kind(request, ShardMessage::survey)) {
    if (const auto bucket = read_survey_request(request)) co_return co_await survey(*bucket);
  } else if (has_kind(request, ShardMessage::barrier)) {
    if (const auto barrier = read_barrier(request))
      co_return co_await pass_barrier(*barrier, deadline);
  }
  co_return ShardReply{Error{ErrorCode::unreachable, "a peer cannot read a message about a shard"}};
}

void ShardEndpoint::deliver(NodeId from, PacketBundle bundle) {
  if (parts_.hosts.size() == 1) return parts_.hosts.front()->deliver(from, std::move(bundle));
  std::map<std::size_t, PacketBundle> by_loop;
  for (ShardPacket& packet : bundle.packets)
    by_loop[loop_of_shard(packet.id, parts_.hosts.size())].packets.push_back(std::move(packet));
  for (auto& [index, part] : by_loop) {
    part.declines = bundle.declines;
    part.full = bundle.full;
    Host* const host = parts_.hosts[index].get();
    if (index == parts_.index)
      host->deliver(from, std::move(part));
    else
      post_to(host->loop().executor(), [host, from, packets = std::move(part)]() mutable {
        host->deliver(from, std::move(packets));
      });
  }
}

Task<ShardReply> ShardEndpoint::serve(ShardCall call, Instant deadline) {
  Host& host = host_of(call.id);
  const StepSize size = step_of(call.request.size());
  Task<ShardReply> serving = host.call(parts_.self, std::move(call), deadline);
  if (&host == parts_.hosts[parts_.index].get()) return serving;
  return on_executor(host.loop().executor(),
                     serve_in_turn(host.loop().queue(), size, std::move(serving)));
}

Task<ShardReply> ShardEndpoint::ask(NodeId node, Message request, Instant deadline) {
  if (node == parts_.self) co_return co_await handle(node, std::move(request), deadline);
  auto call = parts_.loop.peers().call(node, PeerLane::foreground, std::move(request), deadline);
  const Result<Message> reply = co_await std::move(call);
  co_return read_reply(reply);
}

Task<ShardReply> ShardEndpoint::survey(Era bucket) {
  std::string surveys;
  for (const auto& host : parts_.hosts) {
    auto surveying = on_executor(host->loop().executor(), host->survey(bucket));
    const std::vector<ReplicaSurvey> part = co_await std::move(surveying);
    surveys += encode_surveys(part);
  }
  co_return ShardReply{SharedBytes(std::move(surveys))};
}

Task<ShardReply> ShardEndpoint::pass_barrier(EpochBarrier barrier, Instant deadline) {
  Clock& clock = parts_.loop.clock();
  while (parts_.metadata.view()->epoch() < barrier.epoch) {
    if (clock.now() + barrier_poll >= deadline)
      co_return ShardReply{Error{ErrorCode::timeout, "its cluster metadata is behind"}};
    co_await sleep_until(clock, clock.now() + barrier_poll);
  }
  if (!barrier.drain) co_return ShardReply();
  const Status quiet = co_await parts_.quiesce();
  co_return quiet ? ShardReply() : ShardReply{quiet.error()};
}

}  // namespace ouro::strong
