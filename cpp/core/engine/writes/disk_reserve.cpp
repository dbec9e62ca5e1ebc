#include "core/engine/writes/disk_reserve.hpp"

#include <algorithm>
#include <string_view>
#include <variant>

#include "core/kv/commands/command.hpp"
#include "core/kv/user.hpp"
#include "core/recipes/recipe.hpp"

namespace paxledger::engine {
namespace {

bool is_of_subscriber(std::string_view key) {
  const std::string_view rest = key.substr(std::min(key.find('#'), key.size()));
  return rest.starts_with("#subscriber/") || rest == "#topic/subscribed";
}

bool stores_value(const kv::KeyAccess& access) {
  constexpr std::size_t kBookkeepingBytesMax = 1024;
  if (access.kind != kv::KeyAccess::Kind::put || kv::is_system_key(access.key)) return false;
  if (access.value.size() > kBookkeepingBytesMax) return true;
  return !recipes::is_bookkeeping(access.key) && !is_of_subscriber(access.key);
}

}  // namespace

bool needs_disk_room(const kv::Operation& operation) {
  if (std::holds_alternative<kv::RestoreMessages>(operation)) return true;
  if (kv::sender_of(operation) != kv::Sender::writer) return false;
  const auto* const append = std::get_if<kv::Append>(&operation);
  bool needs_room = std::holds_alternative<kv::Publish>(operation) ||
                    (append != nullptr && append->parts().count > 0);
  kv::for_each_access(operation, [&needs_room](const kv::KeyAccess& access) {
    needs_room = needs_room || stores_value(access);
  });
  return needs_room;
}

std::string explain_disk_reserve(NodeId node) {
  return "the disk of node " + std::to_string(node.value()) +
         " has reached its reserve, which `paxledger status` shows; free some space on it, run "
         "`paxledger prune`, or set `history` or a lower limits.disk_reserve and restart";
}

}  // namespace paxledger::engine
