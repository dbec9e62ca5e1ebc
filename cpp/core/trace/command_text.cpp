#include "core/trace/command_text.hpp"

#include <algorithm>
#include <optional>
#include <set>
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

// Quotes are escaped too, so that those of the text always enclose a key or a value.
std::string shown(std::string_view bytes) {
  std::string text;
  for (const char letter : printable(bytes, kBytesShownMax)) {
    text += letter == '"' ? std::string("\\x22") : std::string(1, letter);
  }
  return text;
}

// Adds quotes if the text could not be told from its neighbours without them.
std::string as_word(const std::string& text) {
  const bool is_word = !text.empty() && text.find_first_of(" ;") == std::string::npos;
  return is_word ? text : '"' + text + '"';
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
      found = as_word(shown(access.key));
    }
  });
  return found;
}

// kv::text_of quotes values and ranges, but not single keys. It shows all of them with one
// function, which recognizes a key by its place in the command.
std::string text_with_quoted_keys(const kv::Command& command) {
  std::set<const char*> keys;
  kv::for_each_access(command.operation, [&keys](const kv::KeyAccess& access) {
    if (!access.to && !access.key.empty()) keys.insert(access.key.data());
  });
  const auto show = [&keys](std::string_view bytes) {
    const std::string text = shown_unless_secret(bytes);
    return !bytes.empty() && keys.contains(bytes.data()) ? as_word(text) : text;
  };
  return kv::text_of(command, show, kStepsShownMax);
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
    return "put " + as_word(shown(put->key)) + " " + as_word(shown_unless_secret(put->value));
  }
  std::string text = text_with_quoted_keys(*command);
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
