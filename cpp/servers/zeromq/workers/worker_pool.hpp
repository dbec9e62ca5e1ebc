// Takes the messages of a group, and deals them out in turn to the sockets that have room.
//
// All sockets of a pool share one member of the group, and so one lease and one take at a time.
//
// Invariant: each message that the member holds is with exactly one worker, or on its way back.
#pragma once

#include <list>

#include "client/bus/member.hpp"
#include "network/config/zeromq_settings.hpp"
#include "servers/zeromq/services.hpp"
#include "servers/zeromq/tally.hpp"

namespace paxledger::zeromq {

class Worker {
 public:
  // Returns how many messages it would take now.
  [[nodiscard]] virtual std::size_t room() const = 0;
  virtual void give(std::shared_ptr<client::Message> message) = 0;

 protected:
  ~Worker() = default;
};

class WorkerPool {
 public:
  // With 0 as `attempts_max`, no message becomes a dead letter.
  WorkerPool(Services& services, Tally& tally, const config::ZeromqEntry& entry,
             std::uint32_t attempts_max);

  // Until this is called, it takes nothing. The topic must be prepared first.
  void start();
  void add(Worker& worker);
  void remove(Worker& worker);
  // Takes messages, if a worker has room. Call it whenever one may have got some.
  void fill();
  // The client repeats the verdict until a node confirms it.
  void settle(client::Messages messages, client::Verdict verdict);
  void tick();
  // Gives back all that the member still holds. Precondition: there is no worker.
  void close();

  [[nodiscard]] std::size_t size() const { return workers_.size(); }
  // Returns why workers get no messages, or an empty text.
  [[nodiscard]] std::string problem() const;

 private:
  [[nodiscard]] std::size_t room() const;
  void on_fetched(const client::Outcome& outcome);
  void deal(const client::Messages& messages);

  Services& services_;
  Tally& tally_;
  const config::ZeromqEntry& entry_;
  const client::MemberSettings settings_;
  Callbacks callbacks_{services_.loop};

  std::list<Worker*> workers_;  // The one that got a message last is at the end.
  std::shared_ptr<client::Member> member_;
  std::shared_ptr<client::Fetch> fetch_;
  std::string failure_;  // of the last fetch
  net::Timer pause_;     // after that
  bool is_started_ = false;
};

}  // namespace paxledger::zeromq
