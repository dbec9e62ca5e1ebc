// The runs that a state keeps (core/kv/runs/run.hpp), in the order of the ledger.
//
// A backup and a restore pass all kept messages once. In this order they open each block once,
// however many topics share it. The runs are merged from the pages of all lists, and a page is
// decoded only when its lowest block is reached. So memory holds the pages as a node does, a few
// bytes for each run, and never a message.
#pragma once

#include <cstdint>
#include <map>
#include <queue>
#include <string>
#include <string_view>
#include <vector>

#include "core/kv/runs/run.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::backup {

// Tells whether KeptRuns, or the restore of messages, needs this entry of a state.
[[nodiscard]] bool describes_messages(std::string_view key);

// Orders places as the ledger does.
[[nodiscard]] bool is_before(const kv::Location& a, const kv::Location& b);

struct KeptRun {
  std::string_view list;  // valid as long as its KeptRuns
  kv::Run run;
  Revision whole;            // If this is a part, the number of its large message; otherwise 0.
  bool is_finished = false;  // as core/kv/topics/finished.hpp defines it

  // Returns the first `count` messages.
  [[nodiscard]] KeptRun front(std::uint32_t count) const;
  // Returns the key `large/N` of a large message or one of its parts; otherwise "".
  [[nodiscard]] std::string large_key() const;
};

// It leaves out the parts that no message has adopted. Each other part is a run of its own.
class KeptRuns {
 public:
  explicit KeptRuns(const kv::Tree& tree);
  KeptRuns(const KeptRuns&) = delete;
  KeptRuns& operator=(const KeptRuns&) = delete;

  [[nodiscard]] bool empty() const { return open_.empty(); }
  // Precondition of both: it is not empty.
  [[nodiscard]] const KeptRun& front() const { return open_.top(); }
  // Removes and returns the first `count` messages of front().
  KeptRun pop(std::uint32_t count);

 private:
  struct List {
    std::vector<kv::NumberRange> finished;  // of the topic's messages, by rising numbers
    std::map<Revision, Revision> wholes;    // the large message of each part
  };
  using Lists = std::map<std::string, List, std::less<>>;
  struct Page {
    Height lowest;
    Lists::const_iterator list;
    Revision bound;
  };
  struct IsLater {
    bool operator()(const KeptRun& a, const KeptRun& b) const {
      return is_before(b.run.at, a.run.at);
    }
  };

  void open_due_pages();
  void add_messages(Lists::const_iterator list, const kv::Run& run);
  void add_parts(Lists::const_iterator list, const kv::Run& run);

  kv::Tree tree_;
  Lists lists_;
  std::vector<Page> closed_;  // The page with the lowest block is the last.
  std::priority_queue<KeptRun, std::vector<KeptRun>, IsLater> open_;
};

}  // namespace paxledger::backup
