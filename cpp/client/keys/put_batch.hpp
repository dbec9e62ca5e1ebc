// Writes many keys with few commands.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "client/keys/writes.hpp"
#include "client/transport/client.hpp"
#include "core/kv/transactions/transaction.hpp"

namespace paxledger::client {

// Puts that share a transaction. Send one batch after the other: then the last value of a key wins,
// and after an error it is known how far the input was written.
class PutBatch {
 public:
  // Returns false if the put must wait for the next batch, because this one is full or has the key.
  // An empty batch takes any put. Errors: bad_request, too_large.
  [[nodiscard]] Result<bool> add(std::string_view key, std::string_view value);
  [[nodiscard]] std::size_t size() const { return count_; }
  // Sends the batch, which must not be empty, and empties it.
  void send(Client& client, const CallOptions& call, Client::Callback done,
            const std::vector<Guard>& guards = {});

 private:
  static constexpr std::size_t kPutsMax = 2048;
  static constexpr std::size_t kBytesMax = std::size_t{512} << 10;

  kv::TransactionWriter puts_;
  // The first put is sent as it is if no other follows, for it may not fit into a transaction.
  std::string first_key_;
  std::string first_value_;
  std::size_t count_ = 0;
  // An open-addressing table of the keys' hashes. A collision only ends a batch early.
  std::vector<std::size_t> hashes_ = std::vector<std::size_t>(2 * kPutsMax);
};

}  // namespace paxledger::client
