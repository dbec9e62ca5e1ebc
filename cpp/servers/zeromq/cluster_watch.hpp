// A thread that prepares the topics of a front, and asks the cluster for its revision each second.
#pragma once

#include <functional>
#include <set>
#include <thread>
#include <vector>

#include "client/transport/client.hpp"
#include "network/config/zeromq_settings.hpp"

namespace paxledger::zeromq {

struct ClusterNews {
  std::optional<Revision> revision;  // read after the topics of `prepared` were prepared
  std::set<std::string> prepared;    // all so far; empty without a revision
  std::optional<Error> error;        // why a topic or the revision is missing
};

// The destructor waits for a call that is under way, so close the client first.
class ClusterWatch {
 public:
  // `heard` runs on the thread of the watch.
  ClusterWatch(client::Client& client, std::vector<config::ZeromqEntry> entries,
               std::function<void(const ClusterNews&)> heard);

 private:
  void run(const std::stop_token& stop);
  [[nodiscard]] ClusterNews ask();

  client::Client& client_;
  const std::vector<config::ZeromqEntry> entries_;
  const std::function<void(const ClusterNews&)> heard_;
  std::set<std::string> prepared_;
  std::jthread thread_;  // last, because the thread uses the other members
};

}  // namespace paxledger::zeromq
