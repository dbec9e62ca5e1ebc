// Keeps the requests of a socket with ZMQ_ROUTING_ID until that id connects to the entry again.
//
// While two connections have the same id, each gets the replies to its own requests. When one ends,
// the newest other one inherits its requests. That is the usual case after a failure of the
// network, where the socket is back before the front has noticed the end of its old connection.
#pragma once

#include <list>
#include <map>

#include "servers/zeromq/requests/caller.hpp"

namespace paxledger::zeromq {

class RoutingIds {
 public:
  // A connection with a routing id.
  class Holder {
   public:
    // The outboxes of the callers are detached.
    virtual void inherit(Callers callers) = 0;
    // Another connection has the same id, so this one may be dead.
    virtual void test_link() = 0;

   protected:
    ~Holder() = default;
  };

  explicit RoutingIds(const EntryParts& parts) : parts_(parts) {}

  void add(const std::string& id, Holder& holder);
  void remove(const std::string& id, Holder& holder, Callers callers);
  // Forgets the ids that have been absent for too long, or take too much memory.
  void tick();

 private:
  struct Absent {
    std::string id;
    Instant since;
    Callers callers;

    [[nodiscard]] std::size_t bytes() const;
  };
  using Place = std::list<Absent>::iterator;

  Place forget(Place absent);

  const EntryParts parts_;
  std::multimap<std::string, Holder*> connected_;  // Among equal ids, the newest is last.
  std::list<Absent> absent_;                       // the oldest first
  std::map<std::string_view, Place> absent_by_id_;
};

}  // namespace paxledger::zeromq
