#include "core/trace/command_text.hpp"

#include <algorithm>
#include <optional>
#include <vector>

#include "base/bytes.hpp"
#include "core/engine/writes/batch.hpp"
#include "core/kv/commands/command.hpp"
#include "core/kv/user.hpp"

namespace paxledger::trace {
namespace {

constexpr std::size_t kStepsShownMax = 3;           // of each list in a transaction
constexpr std::size_t kCommandCharactersMax = 400;  // transactions can be nested

bool contains(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

std::string shown(std::string_view bytes) {
  return printable(bytes, kBytesShownMax);
}

// A Secret of Kubernetes may also be stored under a key of the user's choice, as JSON or YAML.
std::string shown_unless_secret(std::string_view bytes) {
  return contains(bytes, "Secret") && contains(bytes, "kind") ? "(hidden)" : shown(bytes);
}

// The first key of the command whose value must not be shown. Of a system key, only the folder.
std::optional<std::string> secret_key_of(const kv::Command& command) {
  std::optional<std::string> found;
  kv::for_each_access(command.operation, [&found](const kv::KeyAccess& access) {
    if (found) return;
    if (kv::is_system_key(access.key)) {
      const std::size_t slash = access.key.find('/', kv::kSystemPrefix.size());
      found = printable(access.key, std::min(slash, kBytesShownMax - 1) + 1);
    } else if (contains(access.key, "/secrets/")) {
      found = shown(access.key);
    }
  });
  return found;
}

// Whether the text needs no quotes to be told from its neighbours.
bool is_word(std::string_view text) {
  return !text.empty() && text.find_first_of(" ;\"") == std::string_view::npos;
}

std::string list_text(const std::vector<std::string_view>& commands) {
  if (commands.empty()) return "no-op";
  const std::size_t count = std::min(commands.size(), kCommandsShownMax);
  std::string text = command_text(commands.front());
  for (std::size_t index = 1; index < count; ++index) text += "; " + command_text(commands[index]);
  if (commands.size() > count) text += "; … " + std::to_string(commands.size() - count) + " more";
  return text;
}

}  // namespace

std::string command_text(std::string_view bytes) {
  const auto command = kv::parse_command(bytes);
  if (!command) return "(" + std::to_string(bytes.size()) + " bytes that are not a command)";
  if (const auto key = secret_key_of(*command)) {
    return std::string(kv::name_of(command->operation)) + " " + *key + " (hidden)";
  }
  if (const auto* const put = command->as<kv::Put>(); put && !put->if_revision && !put->receipt) {
    const std::string value = shown_unless_secret(put->value);
    return "put " + shown(put->key) + " " + (is_word(value) ? value : '"' + value + '"');
  }
  std::string text = kv::text_of(*command, shown_unless_secret, kStepsShownMax);
  if (text.size() <= kCommandCharactersMax) return text;
  // Cut before a space, and thus not within a "…".
  return text.substr(0, text.rfind(' ', kCommandCharactersMax)) + " …";
}

std::string commands_of(const paxos::Value& value) {
  const auto batch = engine::decode_batch(value);
  return batch ? list_text(batch->commands) : "(damaged)";
}

std::string commands_of(const ledger::Block& block) {
  const auto commands = ledger::split_ops(block.ops.view(), block.header.op_count);
  return commands ? list_text(*commands) : "(damaged)";
}

}  // namespace paxledger::trace
