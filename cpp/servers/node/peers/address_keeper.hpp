// Keeps the list of nodes on this machine and the replicated one in step, in the background.
//
// A move is a new address of a node that only this machine knows so far. It stays in the address
// book (network/config/address_book.hpp) until the replicated list has it or overrides it.
#pragma once

#include <atomic>
#include <stop_token>
#include <thread>

#include "base/ids.hpp"
#include "base/os/task_thread.hpp"
#include "network/config/configuration.hpp"

namespace paxledger::node {

// Only a secured cluster has one. No call waits for a disk or for another node.
class AddressKeeper {
 public:
  // Notes the edits of cluster.yaml on disk, and begins to publish the moves.
  AddressKeeper(const config::Configuration& configuration, NodeId self);
  // Waits for the files.
  ~AddressKeeper();
  AddressKeeper(const AddressKeeper&) = delete;
  AddressKeeper& operator=(const AddressKeeper&) = delete;

  // Writes data/nodes.yaml.
  void store(config::Configuration replicated);
  // Tries again if that has failed, as on a full disk. Call it about once a second.
  void retry_store();
  // Tries until the replicated list has the moves of `configuration`. It does so as a client, since
  // a node that has moved hears no peer before the list has its address.
  void publish(config::Configuration configuration);

 private:
  void write_list();
  void publish_until_settled(const std::stop_token& stop, config::Configuration known);
  // Removes from `known`, and from the disk, the moves that `replicated` has or overrides.
  void settle(config::Configuration& known, const config::Configuration& replicated);

  const NodeId self_;
  config::Configuration list_;  // Only the thread of `files_` uses these two.
  bool has_logged_failure_ = false;
  std::atomic<bool> is_retry_due_ = false;
  os::TaskThread files_{os::background_work("addresses")};
  std::jthread publisher_;
};

}  // namespace paxledger::node
