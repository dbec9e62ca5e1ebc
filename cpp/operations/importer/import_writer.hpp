// Writes keys to a cluster in batches.
#pragma once

#include "client/keys/put_batch.hpp"
#include "operations/importer/source.hpp"

namespace paxledger::importer {

// Invariant: the first `written` keys are written, and no later one unless the outcome of the last
// batch is unknown.
class ImportWriter {
 public:
  ImportWriter(client::Client& client, Observer observer, std::vector<client::Guard> guards)
      : client_(client), observer_(std::move(observer)), guards_(std::move(guards)) {}

  // Sends the batch when it is full. Call send() after the last key.
  [[nodiscard]] Result<void> add(const ImportedKey& each);
  [[nodiscard]] Result<void> send();
  // Says how much was written, for the message of an error.
  [[nodiscard]] std::string progress() const;

  std::uint64_t written = 0;
  bool is_unknown = false;

 private:
  client::Client& client_;
  Observer observer_;
  std::vector<client::Guard> guards_;  // of each batch
  client::PutBatch batch_;
  std::uint64_t batch_line_ = 0;  // the last in the batch
  std::uint64_t written_line_ = 0;
};

}  // namespace paxledger::importer
