// What a reader of messages asks a node for, and what it gets.
//
//   page := through:var dropped_through:var later:var began:var group*
//   group := topic:varstr first:var size:var time_ms:var { value:varstr }*
//
// A group has messages with consecutive numbers. `size` is twice their count, plus 1 for a large
// message.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.hpp"
#include "core/kv/runs/message_loader.hpp"

namespace paxledger::kv {

struct MessageQuery {
  std::string topic;  // a name, or with `is_prefix` what the names begin with
  bool is_prefix = false;
  bool of_parts = false;  // Reads the parts of the topic's large messages instead.
  Revision after;         // The page has higher numbers.
  // While `after` is below this, the page has only messages that are kept now, and ends here at the
  // latest. Otherwise it has every message that was published, from the history if need be.
  Revision kept_through;
  // If there are any, only these numbers are wanted. They rise, and end by `kept_through`.
  std::vector<NumberRange> only;
  std::uint32_t count_max = UINT32_MAX;  // 0 asks only for the other fields of the page
  bool without_values = false;           // All values are empty, so kept messages need no disk.

  [[nodiscard]] bool reads_kept() const { return after < kept_through; }
  // Returns what the keys of its topics begin with.
  [[nodiscard]] std::string key_prefix() const;
  // Errors: bad_request.
  [[nodiscard]] Result<void> check() const;
  bool operator==(const MessageQuery&) const = default;
};

// Does not own its bytes.
struct PagedMessage {
  Revision number;
  std::string_view topic;  // the name
  std::string_view value;
  std::uint64_t time_ms = 0;  // the Unix time of the publish, or 0 if it is unknown
  bool is_large = false;      // The value is a Manifest (topics/large_messages.hpp).
};

struct MessagePage {
  // The page has all wanted messages up to here. It is never within a command, unless it is the
  // number of a message.
  Revision through;
  // The next three are 0 for a prefix.
  Revision dropped_through;  // as in RunSummary
  std::uint64_t later = 0;   // kept messages after `after`; counted only if `count_max` is 0 or 1
  Revision began;            // as in RunSummary
  std::vector<PagedMessage> messages;  // by rising numbers
};

// Takes messages by rising numbers.
class MessagePageWriter {
 public:
  // finish() puts `before` in front of the page. `bytes` is a guess of the page's size.
  explicit MessagePageWriter(std::string_view before = {}, std::size_t bytes = 0);

  // `messages` has one for each number of the run.
  void add(std::string_view topic, const Run& run, std::span<const StoredMessage> messages);
  [[nodiscard]] std::size_t size() const { return bytes_.size() - groups_at_; }
  // Appends the page, with the other fields of `head`.
  void append_to(std::string& out, const MessagePage& head) const;
  // Does the same without copying the messages. Call it last.
  [[nodiscard]] SharedBytes finish(const MessagePage& head);

 private:
  std::string before_;
  std::size_t groups_at_;  // The bytes below are room for `before_` and the head.
  std::string bytes_;
};

[[nodiscard]] bool has_messages(std::string_view page);
// Errors: bad_request.
[[nodiscard]] Result<MessagePage> decode_message_page(std::string_view bytes);

}  // namespace paxledger::kv
