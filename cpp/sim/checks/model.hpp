// What commands do to keys, as simply as possible: the oracle for cpp/kv, with which it shares no
// code. It follows docs/reference/chain-format.md, and knows no limits.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.hpp"

namespace paxledger::sim {

class Model {
 public:
  struct Item {
    std::string value;
    std::uint64_t created = 0;
    std::uint64_t revision = 0;
    std::uint64_t version = 0;
    bool operator==(const Item&) const = default;
  };
  using State = std::map<std::string, Item>;

  struct Change {
    std::string key;
    std::optional<Item> item;  // nothing: deleted
    std::uint64_t revision = 0;
  };
  struct Answer {
    ErrorCode code = ErrorCode::ok;
    std::uint64_t revision = 0;
    std::string value;              // empty after a failure
    std::set<std::string> touched;  // the keys that it read or changed
  };

  // A well-formed command for keys, in an open session. A repeated write gets its first answer.
  Answer run(std::string_view command);
  // The results of a transaction without writes, at a revision up to revision().
  [[nodiscard]] std::string view(std::string_view transaction, std::uint64_t revision) const;

  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] const std::vector<Change>& changes() const { return changes_; }  // ever
  [[nodiscard]] State state_at(std::uint64_t revision) const;

 private:
  void commit(State next, std::uint64_t revision);

  State state_;
  std::uint64_t revision_ = 0;
  std::vector<Change> changes_;
  std::map<std::pair<std::uint64_t, std::uint64_t>, Answer> answers_;  // by session and sequence
};

}  // namespace paxledger::sim
