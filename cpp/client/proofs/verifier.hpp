// Verified reads: asks for proofs, and trusts nothing in an answer that it has not checked.
//
// An answer has the entries of a range, a Merkle proof that links them to a checkpoint, and the
// voters' signatures of that checkpoint. It also proves that the checkpoint extends the one that
// the client remembers. If all of that holds, the client remembers the new checkpoint, in memory or
// in a trust file that several processes may share. ask_until_accepted() has the steps.
#pragma once

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/proofs/trust.hpp"
#include "client/transport/client.hpp"
#include "client/transport/pending.hpp"
#include "client/transport/spool.hpp"
#include "core/kv/tree/proof.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::client {

// All entries of a range at a checkpoint.
struct Proven {
  ledger::Checkpoint checkpoint;
  std::string note;          // the checkpoint with its signatures
  std::string consistency;   // hashes that link it to the one known before
  kv::KeyRange range;        // ends before the range that was asked for if there is more
  Page page;                 // with its proof
  std::size_t endpoint = 0;  // that answered
};

// Converts a read of one key into the outcome that Client::get() would give.
[[nodiscard]] Outcome outcome_of(const std::vector<kv::ScanItem>& found, Height height);
[[nodiscard]] Outcome outcome_of(const Result<Proven>& proven);

// Create it with std::make_shared. Any number of threads may use it at once; callbacks run as those
// of the client do. The file is used on the client's file thread only, and no thread waits for its
// lock.
//
// Invariants:
//  1. A majority of the keys has signed every checkpoint that it accepts.
//  2. Each one is proven to extend the one that was accepted before, also by another process with
//     the same file.
//  3. A key that it knows is never replaced by one that a node names.
//  4. Given keys never replace those in the file; only replace_trusted_keys() does.
class Verifier : public std::enable_shared_from_this<Verifier> {
 public:
  // Without `keys` it takes those of `file`, or else asks the nodes on first use. With a `file` it
  // remembers the keys and the newest checkpoint there. Calls need the client to exist.
  explicit Verifier(Client& client, std::optional<ledger::ClusterKeys> keys = std::nullopt,
                    std::filesystem::path file = {});

  // Returns a verifier for the new client of a fork. It trusts what this one did.
  [[nodiscard]] std::shared_ptr<Verifier> successor(Client& client) const;

  // Call it before the first read. If the file cannot be written (a full or read-only disk), reads
  // are still checked against it, the checkpoint is kept in memory, and `warn` is called once.
  void tolerate_unwritable_file(std::function<void(const Error&)> warn) { warn_ = std::move(warn); }

  // Reads the first page of a range, at a checkpoint that has every write acknowledged before.
  // Errors: unverified; pruned (the remembered checkpoint is too old); io; those of the call.
  void prove(kv::KeyRange range, const CallOptions& call, Done<Proven> done);
  // Reads another page at a checkpoint that prove() gave.
  // Errors: unverified; pruned (the state is gone); those of the call.
  void prove_at(Height height, const std::string& note, const kv::KeyRange& range,
                const CallOptions& call, Done<Proven> done);
  // Reads one key. The page has one item, or none if the key does not exist.
  void get(std::string_view key, const CallOptions& call, Done<Proven> done);
  [[nodiscard]] Result<Proven> get(std::string_view key, const CallOptions& call = {});

  // The keys and the newest checkpoint, as of the last call. Waits for no file.
  [[nodiscard]] Trust trust() const;
  // The remembered and the received checkpoint of the last Reason::history_changed.
  [[nodiscard]] std::vector<std::string> evidence() const;
  // The height of the newest checkpoint, including that of the file; 0 before the first. Reads
  // the file, so call it on the file thread.
  [[nodiscard]] Result<Height> remembered_height();
  [[nodiscard]] Client& client() const { return client_; }

 private:
  struct Call;
  enum class Verdict : std::uint8_t { accepted, ask_again, learn_keys };

  // A waiter points into a coroutine, which is suspended until `done` is called.
  struct KeyWaiter {
    Call* call;
    Done<void> done;
  };
  struct LockWaiter {
    const Call* call;
    const Proven* proven;
    Done<Verdict> done;
  };

  Detached run_call(Call call, Done<Proven> done);
  Async<Result<Proven>> ask_until_accepted(Call& call);
  [[nodiscard]] Result<void> load_trust_into(Call& call);
  // Calls that need the keys at the same time share one fetch. After a success, the call asks
  // again.
  Pending<Result<void>> learn_keys(Call& call);
  Detached fetch_keys_for_waiters(CallOptions call);
  Pending<Result<Verdict>> judge_under_file_lock(const Call& call, const Proven& proven);
  void try_file_lock();
  // Checks invariants 1 and 2 for the checkpoint of an answer, and remembers it. `writable` is an
  // error if the file could not be locked.
  [[nodiscard]] Result<Verdict> judge(const Call& call, const Proven& proven,
                                      const Result<void>& writable);
  // The caller of the functions below holds the mutex.
  [[nodiscard]] Result<Verdict> remember(const Call& call, const Proven& proven,
                                         const Result<void>& writable);
  [[nodiscard]] Result<void> reload();
  [[nodiscard]] bool tolerates(const Error& error);
  void publish();

  [[nodiscard]] Error checkpoint_too_old(const Trust& known, std::size_t endpoint) const;
  [[nodiscard]] Error conflict(const Trust& known, const Proven& proven);
  [[nodiscard]] std::string how_to_forget() const;

  Client& client_;
  const std::optional<ledger::ClusterKeys> keys_given_;
  const std::filesystem::path file_;
  std::atomic<std::uint64_t> calls_ = 0;

  std::function<void(const Error&)> warn_;
  std::vector<LockWaiter> awaiting_lock_;  // Only the file thread uses this.

  // published_mutex() guards these two.
  Trust published_;  // a copy of trust_
  std::vector<std::string> evidence_;

  std::mutex mutex_;  // guards what follows; held while the file is read or written
  bool has_warned_ = false;
  Trust trust_;
  std::string signed_note_;  // the last one whose signatures were found valid
  std::optional<ledger::ClusterKeys> stored_keys_;  // those last seen in the file
  std::set<std::uint64_t> repeating_;               // the numbers of calls that had to ask again
  std::vector<KeyWaiter> awaiting_keys_;
};

}  // namespace paxledger::client
