// An answer about the past that a majority of the voters has signed.
//
//   proof := kAnswerMagic note:str question:str since:u64 until:u64 row* core/kv/changes/diff.hpp
#pragma once

#include <string>
#include <vector>

#include "core/kv/changes/diff.hpp"
#include "core/ledger/signed_note.hpp"

namespace paxledger::client {

inline constexpr std::string_view kAnswerMagic = "paxledger/answer/1\n";

struct SignedAnswer {
  kv::DiffQuery question;
  Revision since;
  Revision until;
  std::vector<kv::Difference> rows;
  std::string note;

  // Returns the nodes whose signature is valid, if they are a majority. Errors: unverified.
  [[nodiscard]] Result<std::vector<NodeId>> verify(const ledger::ClusterKeys& keys) const;

  [[nodiscard]] std::string encode() const;
  // Decodes a proof without verifying it. Errors: unverified.
  [[nodiscard]] static Result<SignedAnswer> decode(const SharedBytes& proof);
};

}  // namespace paxledger::client
