#include "tools/cli/history/block_view.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/kv/commands/command.hpp"
#include "tools/cli/terminal.hpp"

namespace paxledger::cli {

namespace {

constexpr std::size_t kOperationsShown = 4;

Json fields_json(const kv::Fields& fields) {
  Json json = Json::object();
  for (const kv::Field& field : fields) {
    const std::string name(field.name);
    const auto add = [&]<class Value>(const Value& value) {
      if constexpr (std::is_same_v<Value, std::string_view>) {
        set_bytes(json, name, value);
      } else if constexpr (std::is_same_v<Value, std::vector<kv::Fields>>) {
        Json& list = json[name] = Json::array();
        for (const kv::Fields& item : value) list.push_back(fields_json(item));
      } else {
        json[name] = value;
      }
    };
    std::visit(add, field.value);
  }
  return json;
}

Json outcome_json(const kv::Outcome& outcome, bool is_transaction) {
  Json json{{"result", outcome.repeated ? "repeated" : to_string(outcome.code)}};
  if (outcome.revision != Revision(0))
    json.update({{"revision", outcome.revision.value()}, {"changes", outcome.changes}});
  if (is_transaction && outcome.code == ErrorCode::ok && !outcome.repeated)
    json["succeeded"] = outcome.succeeded();
  if (outcome.choices.size() > 1) {
    json["nested"] = std::vector<bool>(outcome.choices.begin() + 1, outcome.choices.end());
  }
  if (!outcome.value.empty()) set_bytes(json, "value", outcome.value);
  if (outcome.lease != kNoLease) json["lease"] = outcome.lease.value();
  if (!outcome.user.empty()) json["user"] = printable(outcome.user, SIZE_MAX);
  return json;
}

// Splitting cannot fail, because decode_block() has checked the commands.
std::vector<std::string_view> commands_of(const ledger::Block& block) {
  return *ledger::split_ops(block.ops.view(), block.header.op_count);
}

// Returns a row for each operation. The first row also describes the block.
Rows block_rows(const ledger::Block& block, const client::Outcomes& outcomes,
                const BlockLister& lister) {
  const bool full = lister.full;
  const auto commands = commands_of(block);
  Rows rows;
  const auto add_row = [&](std::string operation, std::string outcome = {}, std::string user = {}) {
    rows.push_back({"", "", "", "", "", std::move(operation)});
    if (lister.with_outcomes)
      rows.back().insert(rows.back().end(), {std::move(outcome), std::move(user)});
  };
  std::size_t left_out = 0;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (lister.hides_housekeeping && is_housekeeping(commands[i])) continue;
    if (!full && rows.size() == kOperationsShown) {
      ++left_out;
    } else if (outcomes) {
      add_row(operation_text(commands[i], full), (*outcomes)[i].text(),
              escape((*outcomes)[i].user));
    } else {
      add_row(operation_text(commands[i], full), "unknown");
    }
  }
  if (left_out > 0) add_row(fmt::format("… {} more", left_out));
  if (rows.empty()) add_row("no-op");
  const std::size_t digits = full ? std::string::npos : kHashDigits;
  const std::array head{std::to_string(block.header.height.value()),
                        format_time(block.header.proposal.timestamp.microseconds()),
                        block.hash.hex().substr(0, digits),
                        block.header.previous.hex().substr(0, digits),
                        std::to_string(block.header.nonce)};
  std::ranges::copy(head, rows.front().begin());
  return rows;
}

}  // namespace

bool is_housekeeping(std::string_view bytes) {
  const auto command = kv::parse_command(bytes);
  return command && kv::traits_of(command->operation).is_housekeeping;
}

bool is_housekeeping(const ledger::Block& block) {
  return std::ranges::all_of(commands_of(block),
                             [](std::string_view command) { return is_housekeeping(command); });
}

std::string operation_text(std::string_view bytes, bool full) {
  const auto command = kv::parse_command(bytes);
  if (!command) return fmt::format("unknown command ({})", format_size(bytes.size()));
  return kv::text_of(
      *command, [full](std::string_view part) { return full ? escape(part) : shorten(part); },
      full ? SIZE_MAX : kOperationsShown);
}

Json operation_json(std::string_view bytes) {
  const auto command = kv::parse_command(bytes);
  return fields_json(command ? kv::fields_of(*command)
                             : kv::Fields{{"kind", std::string("unknown")}, {"bytes", bytes}});
}

Json block_json(const ledger::Block& block, const client::Outcomes& outcomes) {
  Json json{{"height", block.header.height.value()},
            {"time", format_time(block.header.proposal.timestamp.microseconds())},
            {"hash", block.hash.hex()},
            {"previous", block.header.previous.hex()},
            {"nonce", block.header.nonce},
            {"work_bits", block.header.work_bits},
            {"operations", Json::array()}};
  Json& operations = json["operations"];
  for (const std::string_view command : commands_of(block)) {
    Json operation = operation_json(command);
    if (outcomes)
      operation["outcome"] =
          outcome_json((*outcomes)[operations.size()], operation.contains("when"));
    operations.push_back(std::move(operation));
  }
  return json;
}

Result<void> BlockLister::operator()(const ledger::Block& block, client::Outcomes outcomes) {
  if (hides_housekeeping && is_housekeeping(block)) return {};
  if (outcomes && configuration != nullptr) {
    for (kv::Outcome& outcome : *outcomes) outcome.user = configuration->user_name(outcome.user);
  }
  if (json) {
    Json item = block_json(block, outcomes);
    const auto commands = commands_of(block);
    for (std::size_t i = commands.size(); hides_housekeeping && i-- > 0;) {
      if (is_housekeeping(commands[i])) item["operations"].erase(i);
    }
    listing->add_item(item);
  } else {
    std::vector<std::string> titles{"HEIGHT", "TIME", "HASH", "PREVIOUS", "NONCE", "OPERATIONS"};
    if (with_outcomes) titles.insert(titles.end(), {"OUTCOME", "USER"});
    if (blocks == 0) listing->add_row(std::move(titles));
    for (auto& row : block_rows(block, outcomes, *this)) listing->add_row(std::move(row));
  }
  ++blocks;
  return listing->flush_if_large();
}

}  // namespace paxledger::cli
