// Topics and groups with their counts, as clients and the metrics show them.
#pragma once

#include <set>
#include <vector>

#include "core/kv/runs/run_index.hpp"
#include "core/kv/topics/keys.hpp"

namespace paxledger::kv {

// The prefixes of all topics of a tree, and of some that are gone. No command depends on it.
class TopicIndex {
 public:
  // Call it for each new key of the tree.
  void add(std::string_view key);
  // Call it between commands. It checks two prefixes for each added one, and drops those without
  // keys.
  void sweep(const Tree& tree);
  void load(const Tree& tree);
  [[nodiscard]] const std::set<std::string, std::less<>>& prefixes() const { return prefixes_; }

 private:
  std::set<std::string, std::less<>> prefixes_;
  std::string checked_;  // sweep() continues after this prefix.
  std::size_t unchecked_ = 0;
};

// The counts leave out messages that the retention has deleted, unless a member holds them.
struct GroupStatus {
  std::string name;
  std::uint64_t backlog = 0;   // not given out yet
  std::uint64_t returned = 0;  // came back, and wait for a member
  std::uint64_t held = 0;
  std::uint64_t delayed = 0;  // wait for their next attempt
  std::uint64_t dead = 0;
  // The Unix time of the oldest message that is neither done nor dead, or 0 if unknown.
  std::uint64_t oldest_ms = 0;
  bool is_blocked =
      false;  // It gets no new messages, because too many have failed (failure_limit.hpp).

  [[nodiscard]] std::uint64_t waiting() const { return backlog + returned; }
  [[nodiscard]] std::uint64_t open() const { return returned + held + delayed; }
  [[nodiscard]] std::optional<double> oldest_age_s(std::uint64_t now_ms) const {
    if (oldest_ms == 0) return std::nullopt;
    return static_cast<double>(std::max(now_ms, oldest_ms) - oldest_ms) / 1000;
  }
};

struct TopicStatus {
  std::string name;
  std::uint64_t messages = 0;
  std::uint64_t delayed = 0;  // published, and not due yet
  Retention retention;
  std::vector<GroupStatus> groups;
  std::uint64_t bytes = 0;  // of the kept messages
  std::uint64_t lost = 0;   // as in RunSummary
};

struct TopicQuery {
  std::string prefix;  // The keys of the topics begin with this.
  std::string from;    // the cursor `next` that the previous page returned
  // The page also has `bytes`, `lost`, `is_default` and `is_blocked`. Programs of 0.6.0 neither ask
  // nor answer this.
  bool is_detailed = true;
};

struct TopicPage {
  Version version;                  // of the cluster
  std::vector<TopicStatus> topics;  // the next page may have further groups of the last one
  std::string next;                 // empty at the end
};

inline constexpr std::size_t kTopicRowsMax = 200;  // topics and groups of a page

[[nodiscard]] TopicPage list_topics(const Tree& tree, const TopicIndex& index, const RunIndex& runs,
                                    const TopicQuery& query);
[[nodiscard]] std::string encode_topic_page(const TopicPage& page, bool is_detailed);
// Errors: bad_request.
[[nodiscard]] Result<TopicPage> decode_topic_page(std::string_view bytes, bool is_detailed);

}  // namespace paxledger::kv
