#include "compat/old_clients.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "base/byte_reader.hpp"
#include "base/logging/log.hpp"
#include "compat/old_packets.hpp"
#include "network/wire/client/client_codec.hpp"

namespace paxledger::compat {
namespace {

// Added to the sequences of a client. The node's own commands in the session have lower ones.
constexpr std::uint64_t kOwnSequences = 1'000'000'000;

std::string binding_key(SessionId old_id) {
  return std::string(kBindingPrefix) + kv::session_text(old_id);
}

wire::ValueReply failed(const Error& error) {
  return {.code = error.code, .message = error.message};
}

// For a command whose session was never opened in this cluster.
wire::ValueReply without_session(kv::CommandKind kind) {
  if (kind == kv::CommandKind::close_session) return {};
  return failed({ErrorCode::session_expired, "no such session; open one with a new id"});
}

wire::ValueReply opening_interrupted() {
  return failed({ErrorCode::timeout, "the session is not open yet; send the request again"});
}

}  // namespace

std::optional<SharedBytes> OldClients::import_packet(const SharedBytes& packet) {
  auto imported = import_old_packet(packet);
  if (imported && !std::exchange(has_logged_use_, true)) {
    logging::warn("a client uses protocol 1, which is {}; upgrade it to protocol {}",
                  settings_.has_keys ? "refused in a secured cluster" : "deprecated",
                  wire::kClientProtocolVersion);
  }
  return imported;
}

std::string OldClients::export_packet(std::string packet) const {
  return export_old_packet(std::move(packet));
}

OldClients::Answer OldClients::take(net::ConnectionId connection, wire::ClientRequest request,
                                    Instant deadline) {
  ++last_id_;
  Call& call = calls_[last_id_] = {connection, wire::id_of(request), deadline, last_id_};
  return settle(call, begin(call, std::move(request)));
}

OldClients::Request OldClients::next(Instant now) {
  wire::ClientRequest request = std::move(ready_.front());
  ready_.pop_front();
  const Call& call = calls_.at(wire::id_of(request));
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(call.deadline - now).count();
  const auto budget_ms = static_cast<std::uint32_t>(std::clamp<std::int64_t>(left, 1, UINT32_MAX));
  std::visit([budget_ms](auto& each) { each.budget_ms = budget_ms; }, request);
  return {call.connection, std::move(request)};
}

OldClients::Answer OldClients::answer(wire::ClientReply reply) {
  Call& call = calls_.at(wire::id_of(reply));
  auto* const value = std::get_if<wire::ValueReply>(&reply);
  if (value == nullptr) return settle(call, std::move(reply));
  const Height height = value->height;
  Answer answer = advance(call, std::move(*value));
  if (answer) std::get<wire::ValueReply>(*answer).height = height;
  return settle(call, std::move(answer));
}

OldClients::Answer OldClients::settle(const Call& call, Answer answer) {
  if (!answer) return answer;
  std::visit([&call](auto& each) { each.id = call.client_id; }, *answer);
  auto* const value = std::get_if<wire::ValueReply>(&*answer);
  if (value != nullptr && value->code > ErrorCode::repairing) value->code = ErrorCode::bad_request;
  calls_.erase(std::uint64_t{call.id});
  return answer;
}

OldClients::Answer OldClients::send(Call& call, Step step, wire::ClientRequest request) {
  call.step = step;
  if (step == Step::look_up) waiting_bytes_ += call.command.size();
  if (step == Step::open || step == Step::bind) ++openings_;
  std::visit([&call](auto& each) { each.id = call.id; }, request);
  ready_.push_back(std::move(request));
  return std::nullopt;
}

OldClients::Answer OldClients::execute(Call& call, Step step, const kv::Command& command) {
  return send(call, step,
              wire::ExecuteRequest{.command = SharedBytes(kv::encode_command(command))});
}

std::uint64_t OldClients::bindings() const {
  return tree_().totals(kv::KeyRange::of_prefix(kBindingPrefix)).keys;
}

// --- the steps of a call ------------------------------------------------------------------------

OldClients::Answer OldClients::begin(Call& call, wire::ClientRequest request) {
  if (settings_.has_keys) {
    return failed({ErrorCode::unauthorized,
                   "a secured cluster does not serve protocol 1; upgrade the client"});
  }
  if (const auto* const admin = std::get_if<wire::AdminRequest>(&request)) {
    const Step step = admin->action == "status" ? Step::status : Step::relay;
    return send(call, step, std::move(request));
  }
  const auto* const chain = std::get_if<wire::ChainRequest>(&request);
  if ((chain != nullptr && !chain->with_outcomes) ||
      std::holds_alternative<wire::GetRequest>(request) ||
      std::holds_alternative<wire::ScanRequest>(request)) {
    return send(call, Step::relay, std::move(request));
  }
  const auto* const execution = std::get_if<wire::ExecuteRequest>(&request);
  if (execution == nullptr) {
    return failed({ErrorCode::bad_request, "protocol 1 has requests of the kinds 1 to 5"});
  }
  const auto command = read_old_command(execution->command.view());
  if (!command) return failed(command.error());
  if (command->sequence > Sequence(UINT64_MAX - kOwnSequences)) {
    return failed({ErrorCode::bad_request, "command: the sequence is too high; count from 1"});
  }
  call.header = {command->kind, command->session, command->sequence, command->acknowledged,
                 command->argument};
  call.command = kv::encode_layout(*command);
  return find_binding(call);
}

OldClients::Answer OldClients::find_binding(Call& call) {
  std::string key = binding_key(call.header.session);
  if (const auto entry = tree_().find(key)) return use_binding(call, entry->value);
  if (waiting_bytes_ >= settings_.waiting_bytes_max) {
    return failed({ErrorCode::overloaded, "too many commands of protocol 1 wait for a session"});
  }
  return send(call, Step::look_up, wire::GetRequest{.key = SharedBytes(std::move(key))});
}

OldClients::Answer OldClients::use_binding(Call& call, std::string_view binding) {
  ByteReader in(binding);
  const auto cluster = in.id<ClusterId>();
  const auto session = in.id<SessionId>();
  // A restored backup has the bindings of another cluster, whose ids name other sessions here.
  if (in.failed() || cluster != settings_.cluster) return without_session(call.header.kind);
  if (call.header.kind != kv::CommandKind::open_session) {
    kv::set_session(call.command, session, call.header.sequence.plus(kOwnSequences),
                    call.header.acknowledged.plus(kOwnSequences));
    return send(call, Step::relay,
                wire::ExecuteRequest{.command = SharedBytes(std::exchange(call.command, {}))});
  }
  if (session == call.opened) return wire::ValueReply{};
  // A sequence of its own, or a node that lags would answer with the result of an earlier one.
  const std::uint64_t sequence = 2 + random_() % (kOwnSequences - 1);
  return execute(call, Step::keep_alive,
                 {kv::Read{binding_key(call.header.session)}, session, Sequence(sequence),
                  Sequence(sequence - 1)});
}

OldClients::Answer OldClients::without_binding(Call& call) {
  if (call.header.kind != kv::CommandKind::open_session) return without_session(call.header.kind);
  if (call.opened != SessionId(0)) return opening_interrupted();  // somebody deleted the binding
  if (bindings() + openings_ >= settings_.bindings_max) {
    const std::string message = "the cluster has reached its limit of " +
                                std::to_string(settings_.bindings_max) +
                                " sessions of protocol 1; upgrade the client";
    if (!std::exchange(has_logged_limit_, true)) logging::warn("{}", message);
    return failed({ErrorCode::too_large, message});
  }
  if (openings_ >= settings_.openings_max) {
    return failed({ErrorCode::overloaded, "too many sessions of protocol 1 are being opened"});
  }
  const SessionId tag(random_() >> 1 | 1);  // neither 0 nor that of the leader
  return execute(call, Step::open, {kv::OpenSession{call.header.argument}, tag});
}

OldClients::Answer OldClients::advance(Call& call, wire::ValueReply reply) {
  const bool is_ok = reply.code == ErrorCode::ok;
  switch (call.step) {
    case Step::relay:
      break;
    case Step::status:
      if (is_ok) reply.value = SharedBytes(old_status(reply.value.view(), bindings()));
      break;
    case Step::look_up:
      waiting_bytes_ -= call.command.size();
      if (is_ok) return use_binding(call, reply.value.view());
      if (reply.code == ErrorCode::not_found) return without_binding(call);
      break;
    case Step::open: {
      --openings_;
      if (!is_ok) break;
      call.opened = kv::decode_session_id(reply.value.view());
      std::string binding;
      append_le(binding, settings_.cluster.value());
      append_le(binding, call.opened.value());
      return execute(call, Step::bind,
                     {kv::Put{binding_key(call.header.session), binding, Revision(0)}, call.opened,
                      Sequence(1)});
    }
    case Step::bind:
      --openings_;
      // Answer only once this node has the binding, so that the first commands keep their order.
      if (is_ok) return find_binding(call);
      if (reply.code == ErrorCode::compare_failed) {
        return execute(call, Step::discard, {kv::CloseSession{}, call.opened, Sequence(2)});
      }
      if (is_refusal(reply.code)) break;
      return opening_interrupted();
    case Step::discard:  // if that failed, the session expires
      return find_binding(call);
    case Step::keep_alive:
      // bad_request: the session is open, and has acknowledged this sequence.
      if (is_ok || reply.code == ErrorCode::bad_request) return wire::ValueReply{};
      break;
  }
  return reply;
}

}  // namespace paxledger::compat
