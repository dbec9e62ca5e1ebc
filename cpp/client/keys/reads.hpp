// Reads that need more than one request, or a transaction without writes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/proofs/verifier.hpp"
#include "kv/entry.hpp"

namespace paxledger::client {

// Any read of one key.
struct KeyRead {
  std::string_view key;
  kv::Consistency mode = kv::Consistency::linearizable;
  kv::Moment moment;                   // errors: pruned; bad_request (the future)
  std::shared_ptr<Verifier> verifier;  // if set, it checks a proof
  bool is_entry = true;                // else value and revision suffice, which is faster
};
void read_key(Client& client, const KeyRead& read, const CallOptions& call, Client::Callback done);

struct Entries {
  Revision revision;  // of the state
  Height height;
  std::vector<std::optional<kv::ScanItem>> items;  // one for each key
};
// Any number of keys, of one state. The deadline is for each page.
void get_many(Client& client, std::vector<std::string> keys, kv::Consistency mode,
              std::optional<Revision> revision, const CallOptions& call, Done<Entries> done);

// Outcome::count is the number of keys.
void count(Client& client, const kv::KeyRange& range, kv::Consistency mode,
           std::optional<Revision> revision, const CallOptions& call, Client::Callback done);

// The entries of a result (kv/transactions/transaction_results.hpp), as slices of the reply that it
// is part of.
[[nodiscard]] std::vector<kv::ScanItem> items_of(std::string_view entries,
                                                 const SharedBytes& reply);

}  // namespace paxledger::client
