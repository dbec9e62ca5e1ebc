// The transfer of a snapshot to a node that is far behind
// (core/engine/catch_up/snapshot_catch_up.hpp), or whose next block was pruned. The caller installs
// a fetched snapshot by starting a new replica from it, which is as safe as any restart.
#pragma once

#include <optional>

#include "base/state_hasher.hpp"
#include "core/engine/consensus/links.hpp"
#include "core/engine/io.hpp"
#include "core/engine/settings.hpp"

namespace paxledger::engine {

// Invariant: one piece is under way at a time, which bounds the load on the sender.
class SnapshotTransfer {
 public:
  explicit SnapshotTransfer(const Timing& timing) : timing_(timing) {}

  // --- sending ---

  void on_sent(Height height, Instant now);
  // The oldest snapshot that a peer fetches; 0 if there is none.
  [[nodiscard]] Height in_use(Instant now) const {
    return now < in_use_until_ ? in_use_ : Height(0);
  }

  // --- fetching ---

  [[nodiscard]] bool is_fetching() const { return fetch_.has_value(); }
  // Hands the piece out to be stored, if it begins or continues a fetch.
  void on_piece(NodeId from, const paxos::SnapshotPiece& piece, Instant now, Output& out);
  // Returns whether it is about the current fetch.
  [[nodiscard]] bool on_stored(const SnapshotStored& stored, Instant now);
  // The request for the next piece, if one is due. Ends a fetch that is stuck or needless.
  [[nodiscard]] std::optional<paxos::Envelope> next_request(Height applied, const Links& links,
                                                            Instant now);
  void give_up() { fetch_.reset(); }

  void hash_into(StateHasher& hasher) const;

 private:
  struct Fetch {
    NodeId peer;
    paxos::FetchSnapshot next;
    Instant progressed_at;
    Instant resend_at;  // never, while a piece is being stored
  };

  Timing timing_;
  Height in_use_;
  Instant in_use_until_;
  std::optional<Fetch> fetch_;
  bool was_slow_ = false;  // the last piece, so the next one gets twice the time
};

}  // namespace paxledger::engine
