// Messages that do not fit into one command.
//
// The client first appends the *parts* to the topic's second run list, TopicKeys::parts_prefix().
// Each gets a number, and a key `upload/P` with a time to live. It then appends a small message
// that lists those numbers, the *manifest*. That replaces the keys `upload/P` by `large/N`, and
// from then on the parts are dropped with the message. A part whose key goes first is dropped
// then. So readers see the whole message or nothing, and pruning, carries and backups treat parts
// as they treat messages.
//
//   manifest := size:var { part:var }+
#pragma once

#include <optional>
#include <vector>

#include "core/kv/topics/keys.hpp"
#include "core/kv/transactions/write_transaction.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kMessageBytesMax = std::size_t{64} << 20;
inline constexpr std::size_t kPartsMax = 128;        // of a message, and of a command
inline constexpr std::uint64_t kUploadMs = 600'000;  // the time to live of `upload/P`

struct Manifest {
  std::uint64_t size = 0;       // of the whole message
  std::vector<Revision> parts;  // in the order of their bytes; no number is there twice

  [[nodiscard]] std::string encode() const;
  // Returns nothing if it is malformed, or beyond the limits above.
  [[nodiscard]] static std::optional<Manifest> parse(std::string_view value);
};

// Returns the parts that a key `large/N` lists. Its value is a JSON array of their numbers.
[[nodiscard]] std::vector<Revision> parts_in(const Entry& large);

[[nodiscard]] bool has_uploaded(const Tree& tree, const TopicKeys& topic, const Manifest& manifest);
// Gives the parts to the message with this number. Precondition: has_uploaded().
void adopt_parts(WriteTransaction& writes, const TopicKeys& topic, Revision message,
                 std::string_view manifest);
void drop_parts(WriteTransaction& writes, const TopicKeys& topic, Revision message);
// Drops the part if this expired or deleted key is an `upload/P`. It changes no key.
void drop_abandoned_part(WriteTransaction& writes, std::string_view key);

}  // namespace paxledger::kv
