// Reads any number of keys from one state.
//
// A node keeps a state in memory for only 10 s between two pages. After that it has to rebuild each
// page from the history, which is slower and gives no proof. So a scan fetches all pages at once,
// into a spool. If the node goes away, another one continues at the same revision. If that fails
// before the caller has seen a page, the scan starts over. The deadline is for each page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/transport/client.hpp"
#include "client/transport/spool.hpp"
#include "core/kv/tree/proof.hpp"

namespace paxledger::client {

class Verifier;

struct Query {
  std::string prefix;  // system keys are left out unless the prefix is one
  kv::Consistency mode = kv::Consistency::linearizable;
  std::size_t limit = SIZE_MAX;  // of entries; at least 1
  kv::KeyRange bounds;           // only the keys with the prefix that are also in here
  bool keys_only = false;
  // A verified scan supports neither of these two.
  bool reverse = false;
  std::optional<Revision> revision;
  // If true, the call ends with the first page, and fetches the others while they are read, until
  // the spool is dropped. This is ignored with a verifier, because no other node could continue
  // such a scan.
  bool streams = false;
  // If set, this is called with the number of entries so far, on a thread of the client.
  std::function<void(std::size_t)> progress;
  // If set, it checks the proof of every page. The fields below need it.
  std::shared_ptr<Verifier> verifier;
  std::optional<kv::KeyRange> range;  // instead of the prefix, with system keys
  bool keep_proofs = false;
};

struct Scanned {
  Height height;
  Revision revision;             // of the state; 0 with a verifier
  std::string note;              // of a verified scan: the signed checkpoint
  std::shared_ptr<Spool> pages;  // at least one
};

// Errors: those of the calls and of the verifier; io (no room for the spool).
void scan(Client& client, Query query, const CallOptions& call, Done<Scanned> done);
[[nodiscard]] Result<Scanned> scan(Client& client, Query query, const CallOptions& call = {});

}  // namespace paxledger::client
