#include "sim/sim_server.hpp"

#include "base/check.hpp"
#include "runtime/coroutine.hpp"
#include "runtime/not_served.hpp"
#include "sim/sim_frame.hpp"

#include <algorithm>
#include <exception>
#include <utility>
#include <vector>

namespace ouro::sim {

namespace {

Task<void> respond_when_done(PeerHandler& handler, NodeId from, Message request, Instant deadline,
                             PeerHandler::Respond respond) {
  Task<Message> answering = handler.answer(from, std::move(request), deadline);
  Message answer = co_await std::move(answering);
  respond(std::move(answer));
}

}  // namespace

SimServer::SimServer(SimEnd& end, std::function<void(NodeId)> arrived)
    : end_(end), arrived_(std::move(arrived)) {}

void SimServer::set_members(std::set<NodeId> members) {
  admission_.set_members(std::move(members));
  std::vector<ConnectionId> unwelcome;
  for (const auto& [connection, session] : sessions_)
    if (!admission_.welcome(session.peer)) unwelcome.push_back(connection);
  for (const ConnectionId connection : unwelcome) close(connection);
}

bool SimServer::received(ConnectionId connection, const std::string& bytes) {
  const auto found = sessions_.find(connection);
  if (found == sessions_.end()) return false;
  if (found->second.greeted) {
    if (RegionLink* const link = link_to(end_.remote, found->second.peer))
      link->bytes_received.add(bytes.size());
    found->second.unread.push_back(bytes);
    read(connection);
  } else {
    greet(connection, found->second, bytes);
  }
  return true;
}

// Any request may close the connection.
void SimServer::read(ConnectionId connection) {
  for (auto at = sessions_.find(connection); at != sessions_.end();
       at = sessions_.find(connection)) {
    Session& session = at->second;
    if (session.unread.empty() || !session.budget.has_room(0)) return;
    const std::string bytes = std::move(session.unread.front());
    session.unread.pop_front();
    request_arrived(connection, session, bytes);
  }
}

void SimServer::greet(ConnectionId connection, Session& session, const std::string& bytes) {
  const Result<Hello> hello = decode_hello(bytes);
  if (!hello) return close(connection);
  Hello own = hello_of(end_.identity, hello->lane);
  Status allowed = check_caller(end_.identity, *hello);
  if (allowed) {
    allowed = admission_.check(*hello, strangers());
    if (!allowed) own = refusal(end_.identity, hello->lane);
  }
  end_.network.send(connection, end_.endpoint, encode_hello(own));
  if (!allowed) {
    if (handler_ != nullptr && !is_stranger(*hello) && hello->lane == PeerLane::control)
      handler_->turned_away({hello->cluster, hello->node, hello->boot});
    sessions_.erase(connection);
    return end_.network.finish(connection, end_.endpoint);
  }
  session.greeted = true;
  session.peer = hello->node;
  session.stranger = is_stranger(*hello);
  if (session.stranger)
    limit_stay(connection);
  else
    arrived_(hello->node);
}

void SimServer::limit_stay(ConnectionId connection) {
  end_.scheduler.add(end_.life, end_.scheduler.now() + stranger_time_max,
                     Scheduler::Handler([this, connection] { close(connection); }));
}

std::size_t SimServer::strangers() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(sessions_, [](const auto& entry) { return entry.second.stranger; }));
}

void SimServer::close(ConnectionId connection) {
  if (sessions_.erase(connection) > 0) end_.network.reset(connection);
}

void SimServer::request_arrived(ConnectionId connection, Session& session,
                                const std::string& bytes) {
  Result<WholeFrame> frame = decode_frame(bytes);
  if (!frame) return close(connection);
  const FrameHeader& header = frame->header;
  if (header.type != FrameType::request) return;
  const bool too_much = session.asked || !stranger_may_ask(frame->message);
  if (session.stranger && too_much) return close(connection);
  session.asked = true;
  const auto name = [this] { return "node " + std::to_string(to_integer(end_.identity.node)); };
  if (!handler_)
    return refuse(connection, header.stream,
                  Error{ErrorCode::unreachable, name() + " does not serve yet"});
  const WorkScope scope(class_of_stream(header.stream));
  const ServedBudget::Request counted{bytes.size(), handler_->parks(frame->message)};
  if (!session.budget.admit(counted))
    return refuse(connection, header.stream,
                  Error{ErrorCode::busy, "too many requests are waiting on " + name()});
  const Request request{connection, session.peer, header.stream,
                        end_.clock.now() + std::chrono::milliseconds(header.deadline_ms)};
  PeerHandler::Respond respond = [this, request, counted](const Message& answer) {
    finish(request, answer, counted);
  };
  // As an event of the node's life, so that it does not run while the node is paused.
  auto start = [this, request, message = std::move(frame->message),
                respond = std::move(respond)]() mutable {
    if (request.from != NodeId{0} &&
        handler_->try_start(request.from, message, request.deadline, respond))
      return;
    asio::co_spawn(end_.scheduler.executor(end_.life),
                   respond_when_done(*handler_, request.from, std::move(message), request.deadline,
                                     std::move(respond)),
                   [](std::exception_ptr escaped) { check(escaped == nullptr); });
  };
  end_.scheduler.add(end_.life, end_.scheduler.now(), Scheduler::Handler(std::move(start)));
}

void SimServer::reply(ConnectionId connection, std::string frame) {
  const std::size_t size = frame.size();
  end_.network.send(connection, end_.endpoint, std::move(frame));
  const auto found = sessions_.find(connection);
  if (found == sessions_.end()) return;
  if (RegionLink* const link = link_to(end_.remote, found->second.peer)) link->bytes_sent.add(size);
  if (found->second.stranger) end_.network.finish(connection, end_.endpoint);
}

void SimServer::refuse(ConnectionId connection, std::uint64_t stream, const Error& error) {
  FrameHeader header;
  header.type = FrameType::error;
  header.stream = stream;
  const Message message{0, encode_error(error), {}};
  reply(connection, encode_frame(header, message));
}

void SimServer::finish(const Request& request, const Message& answer,
                       ServedBudget::Request counted) {
  send_answer(request, answer);
  const auto found = sessions_.find(request.connection);
  if (found == sessions_.end()) return;
  found->second.budget.release(counted);
  read(request.connection);
}

void SimServer::send_answer(const Request& request, const Message& answer) {
  if (answer.kind == not_served_kind)
    return refuse(request.connection, request.stream,
                  Error{ErrorCode::unreachable, "the node does not serve this yet"});
  if (!fits(answer))
    return refuse(request.connection, request.stream,
                  Error{ErrorCode::invalid_argument, "the answer is too large to be sent"});
  FrameHeader header;
  header.type = FrameType::reply;
  header.stream = request.stream;
  reply(request.connection, encode_frame(header, answer));
}

}  // namespace ouro::sim
