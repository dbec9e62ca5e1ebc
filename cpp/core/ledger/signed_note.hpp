// Checkpoints as signed notes (c2sp.org/signed-note, c2sp.org/tlog-checkpoint), and the public keys
// that check them. docs/spec/proof-format.md has the details.
//
//   note   := origin LF height LF base64(chain) LF "state " base64(state) LF LF
//             { "— " name " " base64(key_id signature) LF }+
//   name   := "node-" N, or that of another signer, such as a witness
//   keys   := origin LF { "node-" N "+" hex(key_id) "+" base64(0x01 public_key) LF }+
//   origin := "paxledger/" cluster:hex[16]
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/ledger/checkpoint.hpp"

namespace paxledger::ledger {

// Any 32 random bytes are a secret key.
[[nodiscard]] std::string public_key_of(const Digest& secret);
[[nodiscard]] Signature sign(const Checkpoint& checkpoint, NodeId node, const Digest& secret);
// Whether signature.public_key signed this checkpoint.
[[nodiscard]] bool is_signed(const Checkpoint& checkpoint, const Signature& signature);

// The content of cluster.pub.
struct ClusterKeys {
  ClusterId cluster;
  std::map<NodeId, std::string> keys;  // of the voters; 32 bytes each

  bool operator==(const ClusterKeys&) const = default;
};

// One line of cluster.pub, without its end.
[[nodiscard]] std::string verifier_key(NodeId node, std::string_view public_key);
[[nodiscard]] std::string to_text(const ClusterKeys& keys);
// Errors: configuration.
[[nodiscard]] Result<ClusterKeys> parse_cluster_keys(std::string_view text);

[[nodiscard]] std::string to_note(const SignedCheckpoint& record);
// Does not check the signatures. Errors: unverified.
[[nodiscard]] Result<Checkpoint> parse_note(std::string_view note);
// How many signatures claim to be of nodes, rather than of witnesses. Does not check them.
[[nodiscard]] std::size_t count_node_signatures(std::string_view note);
// Checks that more than half of the keys signed the note. Ignores the signatures of other keys.
// Errors: unverified.
[[nodiscard]] Result<Checkpoint> verify_note(std::string_view note, const ClusterKeys& keys);

// What nodes sign of an answer about the past: origin LF "answer " base64(digest) LF.
[[nodiscard]] std::string answer_text(ClusterId cluster, const Digest& digest);
// A note with one signature.
[[nodiscard]] std::string sign_text(const std::string& text, NodeId node, const Digest& secret);
// Both take any note. The first returns the text that is signed, and the second the nodes whose
// signature of it is valid, in rising order.
[[nodiscard]] std::string_view text_of_note(std::string_view note);
[[nodiscard]] std::vector<NodeId> signers_of(std::string_view note, const ClusterKeys& keys,
                                             std::size_t enough = SIZE_MAX);

// Checks that the history of `newer` begins with that of `older`. `consistency` has the hashes of
// an RFC 6962 proof. Errors: unverified.
[[nodiscard]] Result<void> verify_extends(const Checkpoint& older, const Checkpoint& newer,
                                          std::string_view consistency);

}  // namespace paxledger::ledger
