// Keeps the writes of an undo within the quota of etcd.
//
// Once the file of one member reaches its quota, etcd raises the alarm NOSPACE and refuses the
// writes of all clients. A deleted value keeps its room until a compaction, so an undo needs that
// room a second time.
//
// Invariants, for each member that was named and that tells its size and its quota:
//  1. An undo begins only if it leaves a twentieth of the quota to other clients.
//  2. A transaction is sent only if the file stays below the quota without reusing any free page.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "etcd/client/client.hpp"

namespace paxledger::undo {

// Returns the room that one put or delete takes in etcd's file, with the unused rest of its pages.
[[nodiscard]] std::uint64_t stored_bytes(std::size_t key_bytes, std::size_t value_bytes);

// The space of one member, in bytes.
struct Space {
  std::uint64_t file = 0;
  std::uint64_t in_use = 0;  // the file without its free pages
  std::uint64_t quota = 0;

  [[nodiscard]] bool has_room_for_undo(std::uint64_t bytes) const;
  [[nodiscard]] bool has_room_for_transaction(std::uint64_t bytes) const;
};

// The way out for an etcd that has raised the alarm.
inline constexpr const char* kNoSpaceAdvice =
    "etcd has raised the alarm NOSPACE, and refuses the writes of all clients. Run `etcdctl "
    "compact` with its newest revision, `etcdctl defrag --cluster` and `etcdctl alarm disarm`";

// All calls block. Threads: one at a time.
class Quota {
 public:
  // `named_bytes` replaces the quota that etcd reports, unless it is 0.
  Quota(const config::EtcdAccess& access, std::uint64_t cluster_id, std::uint64_t named_bytes,
        const std::stop_token& stop);

  // Asks all members whether an undo that stores `bytes` fits. Errors: disk_full.
  Result<void> check_undo(std::uint64_t bytes);
  // Returns a warning if check_undo() could not check a member.
  [[nodiscard]] const std::optional<std::string>& warning() const { return warning_; }
  // Counts a transaction. Near the quota, it first waits until etcd's size shows the earlier ones,
  // and asks again. It passes before check_undo(). Errors: disk_full; shutting_down.
  Result<void> admit_transaction(std::uint64_t bytes);

 private:
  struct Member {
    etcd::Client client;
    Space space;
    bool has_alarm = false;
  };

  // Drops the members that cannot be checked, so that none delays an undo twice.
  void ask_members();
  Result<void> ask(Member& member) const;

  std::vector<Member> members_;
  std::uint64_t named_bytes_;
  std::stop_token stop_;
  std::optional<std::uint64_t> admitted_bytes_;  // since the members were last asked
  std::optional<std::string> warning_;
};

}  // namespace paxledger::undo
