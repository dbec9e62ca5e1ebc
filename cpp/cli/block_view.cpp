#include "cli/block_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/escape.hpp"
#include "cli/format.hpp"
#include "engine/membership_change.hpp"
#include "kv/command.hpp"
#include "ledger/checkpoint.hpp"

namespace paxledger::cli {

std::string session_text(SessionId session) {
  return fmt::format("{:016x}", session.value());
}

namespace {

std::string voters_text(const kv::Command& command, std::string_view bytes) {
  const Epoch ends(static_cast<std::uint32_t>(command.argument));
  const auto next = engine::apply_change(ends, bytes);
  if (!next) return "change the voters (invalid)";
  std::string text = fmt::format("begin epoch {} with the voters", next->epoch().value());
  for (const auto& voter : next->voters()) text += fmt::format(" {}", voter.node.value());
  return text;
}

std::string checkpoint_text(std::string_view value) {
  const auto record = ledger::decode_checkpoint(value);
  if (!record) return "checkpoint (invalid)";
  std::string text = fmt::format("checkpoint of block {} with the state {}, signed by",
                                 record->checkpoint.height.value(),
                                 record->checkpoint.state.hex().substr(0, kHashDigits));
  for (const auto& each : record->signatures) text += fmt::format(" {}", each.node.value());
  return text;
}

void add_checkpoint(Json& json, std::string_view value) {
  const auto record = ledger::decode_checkpoint(value);
  if (!record) return;
  json["height"] = record->checkpoint.height.value();
  json["chain"] = record->checkpoint.chain.hex();
  json["state"] = record->checkpoint.state.hex();
  json["signers"] = Json::array();
  for (const auto& each : record->signatures) json["signers"].push_back(each.node.value());
}

}  // namespace

std::string operation_text(std::string_view bytes, bool full) {
  const auto command = kv::parse_command(bytes);
  if (!command) return fmt::format("unknown command ({})", format_size(bytes.size()));
  const auto shown = [&](std::string_view part) { return full ? escape(part) : shorten(part); };
  const char* const receipt = command->receipt ? " with a receipt" : "";
  switch (command->kind) {
    case kv::CommandKind::open_session:
      return fmt::format("open session for {} ms", command->argument);
    case kv::CommandKind::close_session:
      return "close session " + session_text(command->session);
    case kv::CommandKind::put:
      return fmt::format("put {} \"{}\"", shown(command->key), shown(command->value)) + receipt;
    case kv::CommandKind::remove:
      return "delete " + shown(command->key) +
             (command->argument == 0 ? "" : fmt::format(" if revision {}", command->argument));
    case kv::CommandKind::read:
      return "read " + shown(command->key);
    case kv::CommandKind::change_members:
      return voters_text(*command, bytes);
    case kv::CommandKind::begin_checkpoint:
      return "begin checkpoint";
    case kv::CommandKind::checkpoint:
      return checkpoint_text(command->value);
    case kv::CommandKind::raise_revision:
      return fmt::format("raise the revision to {}", command->argument);
    case kv::CommandKind::compare_and_put:
      break;
  }
  return fmt::format("put {} \"{}\" if revision {}", shown(command->key), shown(command->value),
                     command->argument) +
         receipt;
}

Json operation_json(std::string_view bytes) {
  Json json;
  const auto parsed = kv::parse_command(bytes);
  if (!parsed) {
    json["kind"] = "unknown";
    set_bytes(json, "bytes", bytes);
    return json;
  }
  const kv::Command& command = *parsed;
  json["kind"] = kv::to_string(command.kind);
  if (command.kind == kv::CommandKind::change_members) {
    const Epoch ends(static_cast<std::uint32_t>(command.argument));
    if (const auto next = engine::apply_change(ends, bytes)) {
      json["epoch"] = next->epoch().value();
      json["voters"] = Json::array();
      for (const auto& voter : next->voters()) json["voters"].push_back(voter.node.value());
    }
  }
  if (command.kind == kv::CommandKind::checkpoint) add_checkpoint(json, command.value);
  if (kv::is_leader_command(command.kind)) return json;
  // The id of a new session follows from its place in the log.
  const bool opens = command.kind == kv::CommandKind::open_session;
  if (!opens) json["session"] = session_text(command.session);
  json["sequence"] = command.sequence.value();
  json["acknowledged"] = command.acknowledged.value();
  if (opens) json["ttl_ms"] = command.argument;
  if (opens && !command.value.empty()) json["user"] = command.value;
  if (!command.key.empty()) set_bytes(json, "key", command.key);
  const bool compares = command.kind == kv::CommandKind::compare_and_put;
  if (compares || (command.kind == kv::CommandKind::remove && command.argument != 0)) {
    json["expected_revision"] = command.argument;
  }
  if (compares || command.kind == kv::CommandKind::put) set_bytes(json, "value", command.value);
  if (command.receipt) json["receipt"] = true;
  if (command.kind == kv::CommandKind::raise_revision) json["revision"] = command.argument;
  return json;
}

Json block_json(const ledger::Block& block) {
  Json json{{"height", block.header.height.value()},
            {"time", format_time(block.header.proposal.timestamp.microseconds())},
            {"hash", block.hash.hex()},
            {"previous", block.header.previous.hex()},
            {"nonce", block.header.nonce},
            {"work_bits", block.header.work_bits},
            {"operations", Json::array()}};
  // decode_block() has checked the commands.
  const auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  for (const std::string_view command : *commands) {
    json["operations"].push_back(operation_json(command));
  }
  return json;
}

Rows block_rows(const ledger::Block& block, bool full) {
  constexpr std::size_t kOperationsShown = 4;
  Rows rows;
  const std::size_t digits = full ? std::string::npos : kHashDigits;
  const auto commands = *ledger::split_ops(block.ops.view(), block.header.op_count);
  const std::size_t shown = full ? commands.size() : std::min(commands.size(), kOperationsShown);
  rows.push_back({std::to_string(block.header.height.value()),
                  format_time(block.header.proposal.timestamp.microseconds()),
                  block.hash.hex().substr(0, digits), block.header.previous.hex().substr(0, digits),
                  std::to_string(block.header.nonce),
                  commands.empty() ? "no-op" : operation_text(commands.front(), full)});
  for (std::size_t i = 1; i < shown; ++i) {
    rows.push_back({"", "", "", "", "", operation_text(commands[i], full)});
  }
  if (shown < commands.size()) {
    rows.push_back({"", "", "", "", "", fmt::format("… {} more", commands.size() - shown)});
  }
  return rows;
}

Result<void> BlockLister::operator()(const ledger::Block& block) {
  if (json) {
    listing->add_item(block_json(block));
  } else {
    if (blocks == 0)
      listing->add_row({"HEIGHT", "TIME", "HASH", "PREVIOUS", "NONCE", "OPERATIONS"});
    for (auto& row : block_rows(block, full)) listing->add_row(std::move(row));
  }
  ++blocks;
  return listing->flush_if_large();
}

}  // namespace paxledger::cli
