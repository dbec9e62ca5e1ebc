// Stores the journals that have no entry any more: those of a front that has crashed or stopped,
// and those of entries that a reload has replaced.
#pragma once

#include <list>

#include "servers/zeromq/senders/forwarder.hpp"

namespace paxledger::zeromq {

class AdoptedJournals {
 public:
  explicit AdoptedJournals(Services& services) : services_(services) {}

  // Adopts every journal that no front uses.
  void search();
  // Begins to store the journals whose topics are ready for that.
  void start(const std::function<bool(const std::string& topic)>& is_ready);
  void tick();
  // Leaves the journals for the next front.
  void close();

  [[nodiscard]] bool empty() const { return journals_.empty(); }
  // Adds each journal to its entry, or as an entry that was removed.
  void add_to(Report& report) const;

 private:
  struct Adopted {
    Adopted(Services& services, JournalRemains remains);

    Tally tally;
    Forwarder forwarder;
    Backlog backlog;
  };

  Services& services_;
  std::list<Adopted> journals_;
  std::vector<EntryReport> finished_;  // the counters of those that are stored, one for each entry
  std::optional<Instant> searched_at_;
};

}  // namespace paxledger::zeromq
