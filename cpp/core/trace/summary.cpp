#include "core/trace/summary.hpp"

#include <type_traits>
#include <variant>

#include "core/trace/command_text.hpp"

namespace paxledger::trace {
namespace {

// Adds to a summary what its subject does not say.
struct Details {
  Summary& summary;

  void operator()(const paxos::Heartbeat& heartbeat) const {
    if (heartbeat.leading) summary.note = "leads";
  }
  void operator()(const paxos::PreVoteReply& reply) const {
    summary.note = reply.granted ? "granted" : "refused";
  }
  void operator()(const paxos::Promise& promise) const {
    for (const paxos::AcceptedValue& each : promise.accepted) {
      if (summary.reported.size() == kReportedMax) break;
      summary.reported.push_back({each.slot, each.ballot, commands_of(each.value)});
    }
    const std::size_t more = promise.accepted.size() - summary.reported.size();
    if (more > 0) summary.note = "and " + std::to_string(more) + " more";
    if (promise.accepted.empty()) summary.note = "reports nothing";
  }
  void operator()(const paxos::Accept& accept) const {
    summary.commands = commands_of(accept.value);
  }
  void operator()(const paxos::Forward& forward) const {
    summary.commands = command_text(forward.command.view());
  }
  void operator()(const paxos::ForwardReply& reply) const { summary.note = to_string(reply.code); }
  void operator()(const paxos::ReadIndexReply& reply) const {
    if (!reply.confirmed) summary.note = "not confirmed";
  }
  // Only the first block is read, because decoding a block hashes all its commands.
  void operator()(const paxos::Blocks& answer) const {
    if (answer.blocks.empty()) {
      summary.note = "none";
      return;
    }
    const auto first = ledger::decode_block(answer.blocks.front());
    summary.commands = first ? commands_of(*first) : "(damaged)";
    if (answer.blocks.size() == 1) return;
    summary.note =
        "and the blocks up to " + std::to_string(answer.first.value() + answer.blocks.size() - 1);
  }
  void operator()(const paxos::SnapshotPiece& piece) const {
    summary.note = std::to_string(piece.bytes.size()) + " bytes at offset " +
                   std::to_string(piece.offset) + (piece.last ? ", the last" : "");
  }
  void operator()(const auto& /*other*/) const {}
};

}  // namespace

Subject subject_of(const paxos::Message& message) {
  return std::visit(
      []<class Body>(const Body& body) {
        Subject subject;
        if constexpr (std::is_same_v<Body, paxos::Heartbeat>) {
          subject.ballot = body.promised;
          subject.slot = slot_of(body.head.height);
        } else if constexpr (std::is_same_v<Body, paxos::Nack>) {
          subject.ballot = body.promised;
        } else if constexpr (std::is_same_v<Body, paxos::Prepare> ||
                             std::is_same_v<Body, paxos::Promise>) {
          subject.ballot = body.ballot;
          subject.slot = body.first;
        } else if constexpr (std::is_same_v<Body, paxos::Accept> ||
                             std::is_same_v<Body, paxos::Accepted>) {
          subject.ballot = body.ballot;
          subject.slot = body.slot;
        } else if constexpr (std::is_same_v<Body, paxos::FetchBlocks> ||
                             std::is_same_v<Body, paxos::Blocks>) {
          subject.slot = slot_of(body.first);
        } else if constexpr (std::is_same_v<Body, paxos::ReadIndexReply>) {
          subject.slot = body.index;
        } else if constexpr (requires { body.height; }) {
          subject.slot = slot_of(body.height);
        } else if constexpr (requires { body.ballot; }) {
          subject.ballot = body.ballot;
        }
        return subject;
      },
      message);
}

Summary summarize(const paxos::Message& message) {
  const Subject subject = subject_of(message);
  Summary summary{.ballot = subject.ballot, .slot = subject.slot};
  std::visit(Details{summary}, message);
  return summary;
}

Summary summarize(const ledger::Block& block) {
  return {.slot = slot_of(block.header.height), .commands = commands_of(block)};
}

Summary summarize(const paxos::DurableRecord& record) {
  if (const auto* const accept = std::get_if<paxos::AcceptRecord>(&record)) {
    return {.ballot = accept->ballot, .slot = accept->slot, .commands = commands_of(accept->value)};
  }
  return {.ballot = std::get<paxos::PromiseRecord>(record).ballot};
}

const char* name_of(const paxos::DurableRecord& record) {
  return std::holds_alternative<paxos::AcceptRecord>(record) ? "accept" : "promise";
}

}  // namespace paxledger::trace
