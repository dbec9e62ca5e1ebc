// Limits how many reads of the block files run at the same time.
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <variant>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/kv/changes/change_page.hpp"
#include "core/kv/changes/diff.hpp"
#include "core/kv/changes/past.hpp"
#include "core/kv/runs/placed_messages.hpp"
#include "core/kv/transactions/write_transaction.hpp"
#include "network/net/clients/connection_id.hpp"

namespace paxledger::kv {
class MessagePlan;
}
namespace paxledger::history {
class Reader;
}

namespace paxledger::node {

// The read must wait for its next turn.
struct Unfinished {};
// A kv::DiffPage and a kv::PlacesAnswer have the digest of an answer, which is to be signed.
using HistoryPage = std::variant<kv::PastPage, kv::ChangePage, kv::CommandResult, kv::DiffPage,
                                 kv::PlacesAnswer, Unfinished>;
// A read that may take several turns. It keeps its own state, and gets a new reader for each.
using LongRead = std::function<Result<HistoryPage>(history::Reader&)>;

// A page of messages that the memory of the node lacks.
struct MessageRead {
  std::shared_ptr<const kv::MessagePlan> plan;
  bool has_runs = false;  // Otherwise the plan is empty, and only the history knows them.
};

// A client's request for the history, with the state that the replica answered with.
struct HistoryRead {
  std::variant<kv::PastQuery, kv::ChangeQuery, LongRead, MessageRead, kv::PlacesQuery> query;
  Height height;
  Revision revision;
  SharedBytes entry;  // of a lookup: its key, if that exists (core/kv/entry.hpp)
};

// A client's request for blocks, or for the history.
struct ClientBlockRead {
  RequestKey request;
  Height first;
  std::size_t bytes_max = 0;
  bool with_outcomes = false;
  std::optional<HistoryRead> history;  // instead of the three fields before
  net::ConnectionId connection;
  Instant deadline;  // of the client
};

// The block thread reads in the order of its requests. Peers and clients have separate limits, and
// only a few reads of clients are submitted at a time, so that clients cannot delay a peer that
// catches up. The event loop owns it.
//
// Invariants:
//  1. At most kPeersMax reads of peers and kClientsAtOnce of clients are running.
//  2. At most kClientsMax reads of clients are running or waiting.
//  3. Blocks and each kind of HistoryRead take turns, and within each kind the connections do. The
//     reads of one kind and connection start in the order of their arrival.
class BlockReads {
 public:
  static constexpr std::size_t kPeersMax = 64;
  static constexpr std::size_t kClientsAtOnce = 2;
  static constexpr std::size_t kClientsMax = 1024;

  // Returns false if there is no room. The peer then repeats its request.
  [[nodiscard]] bool begin_for_peer();
  void end_for_peer();

  [[nodiscard]] bool has_room_for_client() const {
    return clients_under_way_ + waiting_ < kClientsMax;
  }
  // If there is no room, returns the read to refuse: the newest of the longest queue, in the kind
  // that has the most.
  std::optional<RequestKey> add_for_client(ClientBlockRead read);
  // The next read to submit; nothing if it must wait.
  [[nodiscard]] std::optional<ClientBlockRead> next_for_client();
  void end_for_client();
  [[nodiscard]] bool is_idle_for_clients() const { return clients_under_way_ + waiting_ == 0; }
  // Removes the reads that wait, and returns their requests. Those that run still have to end.
  [[nodiscard]] std::vector<RequestKey> take_waiting();

 private:
  struct Kind {
    std::map<net::ConnectionId, std::deque<ClientBlockRead>> queues;  // none is empty
    net::ConnectionId last;                                           // whose turn it was
    std::size_t size = 0;                                             // of all queues
  };

  std::size_t peers_under_way_ = 0;
  std::size_t clients_under_way_ = 0;
  std::array<Kind, 1 + std::variant_size_v<decltype(HistoryRead::query)>> kinds_;
  std::size_t turn_ = 0;  // the kind that went last
  std::size_t waiting_ = 0;
};

}  // namespace paxledger::node
