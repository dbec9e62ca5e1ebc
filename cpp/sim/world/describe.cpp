#include "sim/world/describe.hpp"

#include <vector>

#include "core/engine/membership/membership_change.hpp"
#include "core/engine/writes/batch.hpp"
#include "core/kv/commands/command.hpp"

namespace paxledger::sim {

namespace {

std::string number(std::uint64_t value) {
  return std::to_string(value);
}

std::string describe_commands(const std::vector<std::string_view>& commands) {
  if (commands.empty()) return "[no-op]";
  std::string text = "[";
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (i > 0) text += ", ";
    text += describe_command(commands[i]);
  }
  return text + "]";
}

std::string describe_checkpoint(std::string_view bytes) {
  const auto record = ledger::decode_checkpoint(bytes);
  if (!record) return " (damaged)";
  std::string text = " height=" + number(record->checkpoint.height.value()) +
                     " state=" + brief(record->checkpoint.state) + " signed by";
  for (const auto& signature : record->signatures) text += " " + name(signature.node);
  return text;
}

const char* yes_no(bool value) {
  return value ? "yes" : "no";
}

struct DescribeMessage {
  std::string operator()(const paxos::Heartbeat& m) const {
    std::string text = " promised=" + to_string(m.promised);
    if (m.leading) text += " leading";
    if (m.hears_leader) text += " hears-leader=" + name(m.leader);
    if (m.non_voting) text += " non-voting";
    if (m.disk_full) text += " disk-full";
    return text + " height=" + number(m.head.height.value());
  }
  std::string operator()(const paxos::PreVote& m) const { return ballot(m.ballot); }
  std::string operator()(const paxos::PreVoteReply& m) const {
    return ballot(m.ballot) + " granted=" + yes_no(m.granted) +
           " promised=" + to_string(m.promised);
  }
  std::string operator()(const paxos::Prepare& m) const {
    return ballot(m.ballot) + " first=" + number(m.first.value());
  }
  std::string operator()(const paxos::Promise& m) const {
    std::string text = ballot(m.ballot) + " slots=" + number(m.first.value()) + "…";
    if (!m.complete) text += number(m.through.value());
    text += " applied=" + number(m.applied.value());
    for (const auto& accepted : m.accepted) {
      text += " accepted(slot=" + number(accepted.slot.value()) +
              " ballot=" + to_string(accepted.ballot) + " " + describe_value(accepted.value) + ")";
    }
    return text;
  }
  std::string operator()(const paxos::Accept& m) const {
    return ballot(m.ballot) + slot(m.slot) + " value=" + describe_value(m.value) +
           " applied=" + number(m.applied.value());
  }
  std::string operator()(const paxos::Accepted& m) const { return ballot(m.ballot) + slot(m.slot); }
  std::string operator()(const paxos::Nack& m) const {
    return " promised=" + to_string(m.promised);
  }
  std::string operator()(const paxos::Forward& m) const {
    return " [" + describe_command(m.command.view()) + "]";
  }
  std::string operator()(const paxos::ForwardReply& m) const {
    const bool has_revision =
        m.revision != Revision(0) && (m.code == ErrorCode::ok || m.value.empty());
    return " " + std::string(to_string(m.code)) +
           (has_revision ? " revision=" + number(m.revision.value()) : "");
  }
  std::string operator()(const paxos::ReadIndexRequest& /*m*/) const { return {}; }
  std::string operator()(const paxos::ReadIndexReply& m) const {
    return m.confirmed ? " index=" + number(m.index.value()) : std::string(" not confirmed");
  }
  std::string operator()(const paxos::ReadProbe& m) const { return ballot(m.ballot); }
  std::string operator()(const paxos::ReadProbeAck& m) const { return ballot(m.ballot); }
  std::string operator()(const paxos::FetchBlocks& m) const {
    return " first=" + number(m.first.value());
  }
  std::string operator()(const paxos::Blocks& m) const {
    std::string text = m.blocks.empty() ? " none" : " heights=" + number(m.first.value());
    if (m.blocks.size() > 1) text += "…" + number(m.first.value() + m.blocks.size() - 1);
    return text + " head=" + number(m.head.height.value());
  }

  std::string operator()(const paxos::TakeOver& m) const { return ballot(m.ballot); }
  std::string operator()(const paxos::CheckpointWanted& m) const {
    return " at-least=" + number(m.at_least.value());
  }
  std::string operator()(const paxos::CheckpointVote& m) const {
    return describe_checkpoint(m.value.view());
  }
  std::string operator()(const paxos::FetchSnapshot& m) const {
    return " height=" + number(m.height.value()) + " offset=" + number(m.offset);
  }
  std::string operator()(const paxos::SnapshotPiece& m) const {
    return (*this)(paxos::FetchSnapshot{m.height, m.offset}) + (m.last ? " last" : "");
  }
  std::string operator()(const paxos::UpkeepMessage& m) const {
    return (m.is_answer ? " answer bytes=" : " question bytes=") + number(m.bytes.size());
  }
  std::string operator()(const paxos::ForwardCheck& m) const {
    return " session=" + number(m.session) + " sequence=" + number(m.sequence);
  }
  std::string operator()(const paxos::ForwardMissing& /*m*/) const { return {}; }
  std::string operator()(const paxos::LinkProbe& m) const {
    return " bytes=" + number(m.bytes.size());
  }
  std::string operator()(const paxos::LinkProbeAck& /*m*/) const { return {}; }

  static std::string ballot(const paxos::Ballot& b) { return " ballot=" + to_string(b); }
  static std::string slot(Slot s) { return " slot=" + number(s.value()); }
};

struct DescribeRecord {
  std::string operator()(const paxos::PromiseRecord& r) const {
    return "promise ballot=" + to_string(r.ballot);
  }
  std::string operator()(const paxos::AcceptRecord& r) const {
    return "accept ballot=" + to_string(r.ballot) + " slot=" + number(r.slot.value()) +
           " value=" + describe_value(r.value);
  }
};

}  // namespace

std::string name(NodeId node) {
  return number(node.value());
}

std::string brief(const Digest& digest) {
  return digest.hex().substr(0, 8);
}

std::string describe_command(std::string_view bytes) {
  const auto parsed = kv::parse_command(bytes);
  if (!parsed) return "(" + printable(bytes, 24) + ")";
  const kv::Command& command = *parsed;
  std::string text(kv::name_of(command.operation));
  if (const auto* const change = command.as<kv::ChangeMembers>()) {
    text = "voters of epoch " + number(change->ends_epoch + 1) + ":";
    for (const auto& [node, incarnation] : change->voters()) text += " " + name(node);
    return text;
  }
  if (const auto* const checkpoint = command.as<kv::LogCheckpoint>()) {
    return text + describe_checkpoint(checkpoint->record);
  }
  const kv::Sender sender = kv::sender_of(command.operation);
  if (sender == kv::Sender::opener || sender == kv::Sender::closer) {
    return text + " " + number(command.session.value());
  }
  if (sender != kv::Sender::writer) {
    const auto last = kv::fields_of(command).back().value;
    const auto* const argument = std::get_if<std::uint64_t>(&last);
    return argument == nullptr ? text : text + " " + number(*argument);
  }
  kv::for_each_access(command.operation, [&text](const kv::KeyAccess& access) {
    text += " " + printable(access.key, 24) + (access.to ? "…" : "");
    if (access.kind == kv::KeyAccess::Kind::put && !access.is_computed)
      text += "=" + printable(access.value, 24);
    if (access.if_revision) text += " if revision " + number(access.if_revision->value());
  });
  return text;
}

std::string describe_value(const paxos::Value& value) {
  const auto batch = engine::decode_batch(value);
  if (!batch) return "(no batch: " + printable(value.view(), 24) + ")";
  return describe_commands(batch->commands);
}

std::string describe_block(const ledger::Block& block) {
  const auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  if (!commands) return "(damaged ops)";
  return describe_commands(*commands);
}

std::string describe(const paxos::Message& message) {
  return paxos::name_of(message) + std::visit(DescribeMessage{}, message);
}

std::string describe(const paxos::DurableRecord& record) {
  return std::visit(DescribeRecord{}, record);
}

std::string describe(const engine::Reply& reply) {
  if (const auto* page = std::get_if<kv::ScanPage>(&reply.what)) {
    std::string text = "ok";
    for (const auto& item : page->items) {
      text += " " + printable(item.key.view(), 24) + "=" + printable(item.value.view(), 24);
    }
    return page->more ? text + " …" : text;
  }
  if (const auto* page = std::get_if<kv::ChangePage>(&reply.what)) {
    const std::size_t count = kv::decode_changes(page->changes.view())->size();
    return number(count) + " changes, next revision " + number(page->next.revision.value());
  }
  const auto& result = std::get<kv::CommandResult>(reply.what);
  std::string text(to_string(result.code));
  if (result.revision != Revision(0)) text += " revision=" + number(result.revision.value());
  if (!result.value.empty()) text += " value=" + printable(result.value.view(), 24);
  if (!reply.message.empty()) text += " (" + reply.message + ")";
  return text;
}

std::string describe_proof(const engine::Reply& reply) {
  if (std::get<kv::CommandResult>(reply.what).code != ErrorCode::ok) return describe(reply);
  return "ok, with a proof at checkpoint " + number(reply.height.value());
}

std::string describe(const engine::Status& status) {
  std::string text(to_string(status.role));
  text += " leader=" + (status.leader == kNobody ? std::string("none") : name(status.leader));
  text += " promised=" + to_string(status.promised);
  text += " chosen=" + number(status.chosen.value());
  text += " height=" + number(status.head.height.value());
  if (status.non_voting) text += " non-voting";
  if (status.repairing) text += " repairing";
  return text;
}

}  // namespace paxledger::sim
