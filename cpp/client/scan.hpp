// Reads any number of keys from one state.
//
// A node keeps a state for only 10 s between two pages. So a scan fetches all pages at once, from
// one node, into a spool, and starts over if the node or its state goes away. The deadline of the
// call is for each page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/client.hpp"
#include "client/spool.hpp"
#include "kv/proof.hpp"

namespace paxledger::client {

class Verifier;

struct Query {
  std::string prefix;  // system keys are left out unless the prefix is one
  kv::Consistency mode = kv::Consistency::linearizable;
  std::size_t limit = SIZE_MAX;  // of entries; at least 1
  // If set, is told the number of entries so far, on a thread of the client.
  std::function<void(std::size_t)> progress;
  // If set, it checks the proof of every page. The fields below need it.
  std::shared_ptr<Verifier> verifier;
  std::optional<kv::KeyRange> range;  // instead of the prefix, with system keys
  bool keep_proofs = false;
};

struct Scanned {
  Height height;
  std::string note;              // of a verified scan: the signed checkpoint
  std::shared_ptr<Spool> pages;  // at least one
};

// Errors: those of the calls and of the verifier; io (no room for the spool).
void scan(Client& client, Query query, const CallOptions& call, Done<Scanned> done);
[[nodiscard]] Result<Scanned> scan(Client& client, Query query, const CallOptions& call = {});

}  // namespace paxledger::client
