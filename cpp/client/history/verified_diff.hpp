// Asks all nodes the same question about the past, and takes the answer that a majority signs.
//
// The index of the history is not hashed into the chain, so no single node can prove an answer.
// Instead, each node signs a digest of its answer. The client then reads the rows from one node of
// the majority, and checks them against that digest.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/proofs/answer.hpp"
#include "client/proofs/verifier.hpp"

namespace paxledger::client {

struct VerifiedDiff {
  SignedAnswer answer;
  std::vector<NodeId> signers;
  // A sentence for each node that has signed or sent another answer.
  std::vector<std::string> dissent;
};

// The deadline is for each request, and a node reads the whole answer before it signs.
// Errors: unverified (the nodes disagree); pruned (too few keep that part of the history);
// repairing or no_quorum (too few can answer now); io (the file); those of the verifier and of the
// calls.
void verify_diff(const std::shared_ptr<Verifier>& verifier, kv::DiffQuery question,
                 std::optional<std::filesystem::path> proof_file, const CallOptions& call,
                 Done<VerifiedDiff> done);

}  // namespace paxledger::client
