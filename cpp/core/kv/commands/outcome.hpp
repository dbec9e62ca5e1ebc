// What became of the commands of a block. Outcomes follow from the blocks, so they are not hashed.
//
//   outcomes := revision:var user_count:var { name:varstr }* outcome*    one for each command
//   outcome  := head:u8 [ lease:var ] [ user:var ] [ step:var ] [ changes:var note:varstr ]
//   note     := choices | 2:u8 kept_lease:var value | 3:u8 choices:varstr puts
//   head     := an ErrorCode, or 15 for ok with `lease`; plus 16 with `user`, 32 with `step`,
//               64 with `changes`, and 128 if it is repeated
//   var      := unsigned LEB128                   varstr := length:var bytes
//
// `revision` is that before the block. `step` is how much the command raised it. Without `changes`,
// a command with `step` changed one key.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::kv {

struct Outcome {
  ErrorCode code = ErrorCode::ok;
  Revision revision;          // that it took; 0 if it took none
  std::uint64_t changes = 0;  // keys that it put or deleted
  bool repeated = false;      // a later copy of a command, which did not run
  // The name that the owner of the session had then; its public key if it is not a user, but a
  // node. Empty without keys.
  std::string user;
  std::string choices;  // of a transaction (core/kv/transactions/transaction.hpp)
  LeaseId lease;        // the first that it granted
  // If the command computed the value of a key, these are that value and the key's lease.
  std::string value;
  LeaseId kept_lease;
  std::string puts;  // Transaction::sums_in(), and then core/kv/topics/computed_puts.hpp

  [[nodiscard]] static std::string note_of(std::string_view value, LeaseId kept_lease);
  [[nodiscard]] static std::string note_of_puts(std::string_view choices, std::string_view puts);
  bool operator==(const Outcome&) const = default;

  // Whether all conditions of a transaction held.
  [[nodiscard]] bool succeeded() const { return choices.empty() || choices.front() != 0; }
  // E.g. "revision 7" or "refused: compare failed".
  [[nodiscard]] std::string text() const;
};

class OutcomeWriter {
 public:
  explicit OutcomeWriter(Revision before) : before_(before), revision_(before) {}

  // For Outcome::user. Returns its number for add().
  std::uint64_t add_user(std::string_view name);
  static constexpr std::uint64_t kNoUser = UINT64_MAX;
  // `revision`: of the keys after the command.
  void add(ErrorCode code, Revision revision, std::uint64_t changes = 0,
           std::uint64_t user = kNoUser, bool repeated = false, std::string_view note = {},
           LeaseId lease = kNoLease);
  [[nodiscard]] std::string finish() const;

 private:
  Revision before_;
  Revision revision_;
  std::uint64_t user_count_ = 0;
  std::string users_;
  std::string outcomes_;
};

// Errors: damaged.
[[nodiscard]] Result<std::vector<Outcome>> decode_outcomes(std::string_view bytes);
// Leaves out Outcome::puts, which only the history needs, and which may exceed any reply.
[[nodiscard]] Result<std::string> without_puts(std::string_view outcomes);
// The revision before the block.
[[nodiscard]] Revision revision_before(std::string_view outcomes);

}  // namespace paxledger::kv
