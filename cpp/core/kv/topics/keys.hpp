// The keys of topics and their groups. docs/reference/topics.md says what each one means.
//
// A user who may write a topic can put anything into these keys. So the parsers here accept all
// bytes, and no command asserts anything about what it reads.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/kv/transactions/transaction.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::kv {

inline constexpr std::string_view kTopicInfix = "#topic/";
inline constexpr std::string_view kPartsName = "part/";
inline constexpr std::size_t kNameBytesMax = 1024;
// From this cluster version on, messages are runs (core/kv/runs/run.hpp). Before, each was a key.
inline constexpr Version kRunsVersion{6};

// Tells whether this is a valid name for a lock, a topic or a group.
[[nodiscard]] bool is_name(std::string_view name);
// Returns the range of the keys that consist of this prefix and a number from `from` on.
[[nodiscard]] KeyRange numbered_keys(const std::string& prefix, Revision from = {});
// Returns the number at the end of such a key, or 0 if it has none.
[[nodiscard]] Revision number_in(std::string_view key);
// Returns the number that a text begins with; 0 if there is none.
[[nodiscard]] std::uint64_t decimal_in(std::string_view text);

// The name of the topic or group in a key; "" if the key belongs to none.
[[nodiscard]] std::string_view topic_of(std::string_view key);
[[nodiscard]] std::string_view group_of(std::string_view key);
// Tells whether this is TopicKeys::prefix or TopicKeys::parts_prefix() of some topic.
[[nodiscard]] bool is_run_list(std::string_view prefix);
// Tells whether only nodes may put this key: `published`, or `message/N` of the form with keys.
[[nodiscard]] bool is_reserved_for_messages(std::string_view key);

struct TopicKeys {
  explicit TopicKeys(std::string_view name) : prefix(std::string(name).append(kTopicInfix)) {}

  // Only the form with keys has messages here (core/kv/topics_as_keys).
  [[nodiscard]] std::string message_prefix() const { return prefix + "message/"; }
  [[nodiscard]] std::string parts_prefix() const { return std::string(prefix).append(kPartsName); }
  [[nodiscard]] std::string upload_prefix() const { return prefix + "upload/"; }
  [[nodiscard]] std::string large_prefix() const { return prefix + "large/"; }
  [[nodiscard]] std::string expiry_prefix() const { return prefix + "expiry/"; }
  // While it exists, a topic without readers has finished all its messages (finished.hpp).
  [[nodiscard]] std::string transient_key() const { return prefix + "transient"; }
  // The conversion puts it if the retention is the one that ZeroMQ fronts of 0.6.0 chose.
  [[nodiscard]] std::string former_default_key() const { return prefix + "former_default"; }
  // The places of named subscribers are outside of `prefix`.
  [[nodiscard]] std::string subscribers_prefix() const {
    return std::string(topic_of(prefix)) + "#subscriber/";
  }
  [[nodiscard]] std::string retention_key() const { return prefix + "retention"; }
  [[nodiscard]] std::string until_acked_key() const { return prefix + "until_acked"; }
  [[nodiscard]] std::string sweep_key() const { return prefix + "sweep"; }
  [[nodiscard]] std::string timer_key() const { return prefix + "timer"; }
  [[nodiscard]] std::string delayed_prefix() const { return prefix + "delayed/"; }
  [[nodiscard]] std::string delayed_key(std::uint64_t due, Revision message) const {
    return with_number(with_number(delayed_prefix(), Revision(due)) + "/", message);
  }
  [[nodiscard]] std::string retry_prefix() const { return prefix + "retry/"; }
  [[nodiscard]] std::string id_prefix() const { return prefix + "id/"; }
  [[nodiscard]] std::string groups_prefix() const { return prefix + "group/"; }

  std::string prefix;
};

struct GroupKeys {
  GroupKeys(TopicKeys its_topic, std::string_view name)
      : topic(std::move(its_topic)), prefix(topic.groups_prefix().append(name) + "#") {}
  // Returns the keys of the group to which this key belongs.
  static GroupKeys of(std::string_view key) { return {TopicKeys(topic_of(key)), group_of(key)}; }

  [[nodiscard]] std::string cursor_key() const { return prefix + "cursor"; }
  [[nodiscard]] std::string open_prefix() const { return prefix + "open/"; }
  [[nodiscard]] std::string held_prefix() const { return prefix + "held/"; }
  [[nodiscard]] std::string delayed_prefix() const { return prefix + "delayed/"; }
  [[nodiscard]] std::string range_prefix() const { return prefix + "range/"; }
  [[nodiscard]] std::string holder_prefix() const { return prefix + "holder/"; }
  [[nodiscard]] std::string dead_prefix() const { return prefix + "dead/"; }
  // Returns `retry/DUE/GROUP#N`, by which the topic's timer finds a delayed message of this group.
  [[nodiscard]] std::string retry_key(std::uint64_t due, Revision message) const;
  [[nodiscard]] std::string deleted_key() const {
    return (topic.prefix + "deleted/").append(group_of(prefix));
  }
  // The value of the cursor is a JSON string of 20 digits, so that bytes compare as numbers do.
  [[nodiscard]] static std::string cursor_value(Revision message);
  [[nodiscard]] static Revision parse_cursor(std::string_view value);

  TopicKeys topic;
  std::string prefix;
};

// Says which messages a topic keeps. A number of 0 means no limit.
struct Retention {
  std::uint64_t keep = 0;         // newest messages to keep; up to a sixteenth more may stay
  std::uint64_t keep_for_ms = 0;  // Each new message stays for this long.
  bool until_acked = false;       // stored under a separate key
  // No user has named a retention. The topic keeps all messages that are not finished, and the
  // others as long as the history does (finished.hpp). In the form with keys, it keeps all.
  bool is_default = false;

  // Returns a text such as {"keep":1000,"keep_for_ms":0}.
  [[nodiscard]] std::string encode() const;
  // Errors: bad_request.
  [[nodiscard]] static Result<Retention> parse(std::string_view value);
  // Reads the retention of a topic. Errors: bad_request.
  [[nodiscard]] static Result<Retention> of(const Tree& tree, const TopicKeys& topic);
};

// The value of `open/N`, `delayed/N` and `dead/N` is [attempts,detail].
[[nodiscard]] std::string attempts_value(std::uint64_t attempts, std::string_view detail);
[[nodiscard]] std::uint64_t attempts_in(const Entry& entry);
[[nodiscard]] std::string_view detail_in(const Entry& entry);

// The details of `open/N`. If `held/N` is gone, the last two mean that its member
// crashed.
inline constexpr std::string_view kGivenBack = "0";
inline constexpr std::string_view kGivenWithOthers = "1";
inline constexpr std::string_view kGivenAlone = "2";

// Walks the keys that consist of a prefix and a number. It is valid until the tree changes.
class NumberedWalk {
 public:
  NumberedWalk(const Tree& tree, std::string prefix, Revision from = Revision(1));

  explicit operator bool() const { return number != Revision(0); }
  void advance();

  Revision number;  // 0 at the end
  Entry entry;

 private:
  std::string prefix_;
  Tree::Cursor cursor_;
};

}  // namespace paxledger::kv
