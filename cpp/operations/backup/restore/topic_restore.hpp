// Writes the topics of an earlier cluster to a new one.
//
// Most keys of a topic are copied like all others. Its messages are not keys, and the new nodes
// already work on the topic while it is written. So the order is:
//
//  1. All keys but the timers. The cursors and places are then complete, so the leader takes no
//     message for finished that a reader still needs.
//  2. The messages, under their old numbers.
//  3. The timers. One that came earlier would drop expired messages before they are there.
//  4. The messages that an older release kept as keys, converted as a cluster does it
//     (core/kv/topics_as_keys/conversion.hpp). Their times to live count on the clock of the timer.
//     They wait in memory until then, as they did in the old nodes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "operations/backup/restore/message_writes.hpp"
#include "operations/backup/restore/new_cluster.hpp"

namespace paxledger::backup {

// Errors of all functions: those of `put`, of the source of the messages, and of the commands.
class TopicRestore {
 public:
  // `put` writes a key, and `wait` returns once all keys are written. The references must outlive
  // it.
  TopicRestore(client::Client& client, const EarlierData& data, const Observer& observer,
               EarlierData::Put put, std::function<Result<void>()> wait);

  // Precondition: the key belongs to a topic.
  Result<void> add(const kv::Entry& entry, const std::optional<kv::Lease>& lease);
  // Call it after the last key of the cluster. Returns the highest revision that it has seen.
  Result<Revision> finish();

 private:
  void hold(kv::Tree& tree, const kv::Entry& entry, const std::optional<kv::Lease>& lease);
  [[nodiscard]] std::optional<kv::Lease> lease_of(const kv::Entry& entry) const;
  Result<void> put_retention(const kv::TopicKeys& topic);
  Result<void> write_runs();
  Result<void> convert_messages(const kv::TopicKeys& topic);

  const EarlierData& data_;
  const Observer& observer_;
  EarlierData::Put put_;
  std::function<Result<void>()> wait_;
  MessageWrites messages_;
  kv::Tree timers_;
  std::set<std::string, std::less<>> old_topics_;  // the names of those that were not converted
  kv::Tree old_keys_;                              // all their keys
  std::map<LeaseId, kv::Lease> leases_;            // of the keys in both trees
};

}  // namespace paxledger::backup
