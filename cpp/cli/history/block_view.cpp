#include "cli/history/block_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/terminal/escape.hpp"
#include "cli/terminal/format.hpp"
#include "kv/command.hpp"

namespace paxledger::cli {

std::string operation_text(std::string_view bytes, bool full) {
  const auto command = kv::parse_command(bytes);
  if (!command) return fmt::format("unknown command ({})", format_size(bytes.size()));
  return kv::text_of(*command,
                     [full](std::string_view part) { return full ? escape(part) : shorten(part); });
}

Json operation_json(std::string_view bytes) {
  const auto command = kv::parse_command(bytes);
  const kv::Fields fields = command
                                ? kv::fields_of(*command)
                                : kv::Fields{{"kind", std::string("unknown")}, {"bytes", bytes}};
  Json json;
  for (const kv::Field& field : fields) {
    const std::string name(field.name);
    if (const auto* const any_bytes = std::get_if<std::string_view>(&field.value)) {
      set_bytes(json, name, *any_bytes);
    } else {
      std::visit([&](const auto& value) { json[name] = value; }, field.value);
    }
  }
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
