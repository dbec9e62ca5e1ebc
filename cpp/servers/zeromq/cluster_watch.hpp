// A thread that prepares the topics of a front, and asks the cluster for its revision each second.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <set>
#include <thread>
#include <vector>

#include "client/transport/client.hpp"
#include "network/config/zeromq_settings.hpp"

namespace paxledger::zeromq {

struct ClusterNews {
  std::uint64_t round = 0;           // the result of the ClusterWatch::watch() that it belongs to
  std::optional<Revision> revision;  // read after the topics of `prepared` were prepared
  std::set<std::string> prepared;    // all of this round so far; empty without a revision
  std::optional<Error> error;        // why a topic or the revision is missing
};

// The destructor waits for a call that is under way, so close the client first.
class ClusterWatch {
 public:
  // `heard` runs on the thread of the watch.
  ClusterWatch(client::Client& client, std::function<void(const ClusterNews&)> heard);

  // Begins a new round with these entries, and returns its number.
  std::uint64_t watch(std::vector<config::ZeromqEntry> entries);

 private:
  using Entries = std::vector<config::ZeromqEntry>;

  void run(const std::stop_token& stop);
  [[nodiscard]] ClusterNews ask(const Entries& entries, std::set<std::string>& prepared);

  client::Client& client_;
  const std::function<void(const ClusterNews&)> heard_;
  std::mutex mutex_;  // guards the next two
  Entries entries_;
  std::uint64_t round_ = 0;
  std::condition_variable_any changed_;
  std::jthread thread_;  // last, because the thread uses the other members
};

}  // namespace paxledger::zeromq
