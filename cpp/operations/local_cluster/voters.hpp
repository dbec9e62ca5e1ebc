// Which nodes vote, and how that is changed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <set>
#include <vector>

#include "base/result.hpp"
#include "base/time.hpp"
#include "client/transport/client.hpp"

namespace paxledger::local_cluster {

using Voters = std::set<std::uint32_t>;
// Every wait calls this between its steps, which take a second at most. Once it returns true, the
// call ends with the error shutting_down.
using Interrupted = std::function<bool()>;

// What the leader says about the cluster.
struct Leader {
  struct Node {
    std::uint32_t id = 0;
    bool heard = false;  // by the leader, within the election timeout
    std::uint64_t height = 0;
    bool is_preferred = false;
    bool is_starved = false;  // The node gets the leader's heartbeats, but not its large packets.
    auto operator<=>(const Node&) const = default;
  };
  std::size_t endpoint = 0;  // where it answers: an index into the client's list
  std::uint32_t epoch = 0;
  Voters voters;
  std::vector<Node> nodes;  // the leader itself is the first one
};

// Waits for an election. Errors: no_quorum.
[[nodiscard]] Result<Leader> find_leader(client::Client& client,
                                         const Interrupted& interrupted = {});

// Does the same with a timeout of its own.
[[nodiscard]] Result<Leader> find_leader_within(Duration timeout, client::Client& client,
                                                const Interrupted& interrupted = {});

// Errors: no_quorum, if a majority of `voters` would need a node that the leader's data does not
// reach.
[[nodiscard]] Result<void> check_data_reaches(const Voters& voters, const Leader& leader);

// Changes the voters, and returns the new ones. Tries again until `timeout` ends while a node
// cannot vote yet, or somebody else changes them.
using EditVoters = std::function<void(Voters&, const Leader&)>;
[[nodiscard]] Result<Voters> change_voters(client::Client& client, Duration timeout,
                                           const EditVoters& edit,
                                           const Interrupted& interrupted = {});

}  // namespace paxledger::local_cluster
