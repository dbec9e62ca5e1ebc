// What the commands that publish share: their checks, and how they read.
#pragma once

#include <set>

#include "core/kv/topics/commands.hpp"

namespace paxledger::kv {

[[nodiscard]] bool has_valid_options(std::uint64_t delay_ms, std::string_view id,
                                     std::uint64_t id_ms);
// Checks the transaction, and that no step could change a key that the messages for these topics
// change too, or take one of their numbers. `topics` has their prefixes.
[[nodiscard]] Result<void> check_publishing_transaction(std::string_view transaction,
                                                        const std::set<std::string_view>& topics);

// `transaction` may be empty. `messages` needs only the first `context.items_max` of all `count`.
[[nodiscard]] std::string text_of_publishing(std::string_view transaction,
                                             const std::vector<Publication>& messages,
                                             std::size_t count, const TextContext& context);
[[nodiscard]] Fields fields_of_publishing(std::string_view transaction,
                                          const std::vector<Publication>& messages);

}  // namespace paxledger::kv
