// Makes the first blocks of a cluster that has the keys and revisions of an old one.
//
// They hold ordinary commands, so nodes and auditors need no old rules: the voters, a session, each
// key in the order of the revisions, after a raise_revision where one is skipped, and last the key
// kOldHeadKey.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "disk/storage/recovery/block_recovery.hpp"
#include "old_data/old_block.hpp"
#include "old_data/old_state.hpp"

namespace paxledger::old_data {

// The key's value: "paxledger/checkpoint/1 " cluster_id:hex[16] " " height " " head:hex[64]
inline constexpr std::string_view kOldHeadKey = "\xffpaxledger/format-1";

// Keys that begin with kv::kSystemPrefix, which were ordinary ones, get another prefix of the same
// length that no key has. Returns it; empty if no key needs one. Errors: bad_request.
[[nodiscard]] Result<std::string> rename_reserved_keys(OldEntries& entries);

// Passes each block to `consume`, and compares the state after them with `old`. Errors: damaged,
// those of `consume`.
[[nodiscard]] Result<void> make_new_chain(ClusterId cluster, const std::vector<NodeId>& nodes,
                                          const OldState& old, const OldHead& head,
                                          const storage::BlockConsumer& consume);

}  // namespace paxledger::old_data
