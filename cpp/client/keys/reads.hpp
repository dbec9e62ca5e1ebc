// Reads that need more than one request, or a transaction without writes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/proofs/verifier.hpp"
#include "core/kv/entry.hpp"

namespace paxledger::client {

// Describes a read of one key: of the present or the past, with or without a proof.
struct KeyRead {
  std::string_view key;
  kv::Consistency mode = kv::Consistency::linearizable;
  // A read of the past can fail with pruned, or with bad_request if the moment is in the future.
  kv::Moment moment;
  std::shared_ptr<Verifier> verifier;  // if set, it checks a proof
  bool is_entry = true;  // If false, only the value and the revision are read, which is faster.
};
void read_key(Client& client, const KeyRead& read, const CallOptions& call, Client::Callback done);

struct Entries {
  Revision revision;  // of the state
  Height height;
  std::vector<std::optional<kv::ScanItem>> items;  // one for each key
};
// Reads any number of keys from one state. The deadline applies to each page.
void get_many(Client& client, std::vector<std::string> keys, kv::Consistency mode,
              std::optional<Revision> revision, const CallOptions& call, Done<Entries> done);

// Outcome::count is the number of keys.
void count(Client& client, const kv::KeyRange& range, kv::Consistency mode,
           std::optional<Revision> revision, const CallOptions& call, Client::Callback done);

// Decodes the entries of a result (core/kv/transactions/transaction_results.hpp). They must be a
// part of `reply`, whose bytes the items share.
[[nodiscard]] std::vector<kv::ScanItem> items_of(std::string_view entries,
                                                 const SharedBytes& reply);

}  // namespace paxledger::client
