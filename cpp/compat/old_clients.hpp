// Serves clients of protocol 1 (docs/decisions/0047).
//
// Such a client chooses the id of its session. The node opens a session of today for it, and binds
// the two with a system key:
//
//   key   := "\xffpaxledger/v1/" old id, as 16 hexadecimal digits
//   value := cluster:u64 session:u64
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <unordered_map>

#include "core/kv/commands/command.hpp"
#include "core/kv/tree/tree.hpp"
#include "network/net/clients/translator.hpp"

namespace paxledger::compat {

inline constexpr std::string_view kBindingPrefix = "\xffpaxledger/v1/";

// Invariants:
//  1. A binding is written only if there is none, and is never removed. So all nodes give an old id
//     the same session for ever, and no late copy can open it again.
//  2. An old id counts as unknown only after a linearizable read.
//  3. A node adds no binding once it knows of `bindings_max`, counting those that it is adding.
//  4. It keeps nothing but unanswered requests. The node's limits bound their number.
class OldClients final : public net::Translator {
 public:
  struct Settings {
    ClusterId cluster;
    bool has_keys = false;   // then every request is refused
    std::uint64_t seed = 0;  // must differ between processes
    std::uint64_t bindings_max = 100'000;
    std::size_t openings_max = 1024;                        // that are adding a binding
    std::size_t waiting_bytes_max = std::size_t{16} << 20;  // of commands that wait for a binding
  };
  // `tree` gives the state that this node has applied.
  OldClients(const Settings& settings, std::function<const kv::Tree&()> tree)
      : settings_(settings), tree_(std::move(tree)), random_(settings.seed) {}

  std::optional<SharedBytes> import_packet(const SharedBytes& packet) override;
  [[nodiscard]] std::string export_packet(std::string packet) const override;
  std::optional<wire::ClientReply> take(net::ConnectionId connection, wire::ClientRequest request,
                                        Instant deadline) override;
  [[nodiscard]] bool has_next() const override { return !ready_.empty(); }
  Request next(Instant now) override;
  std::optional<wire::ClientReply> answer(wire::ClientReply reply) override;

  [[nodiscard]] std::size_t unanswered() const { return calls_.size(); }

 private:
  // What the request to the node is for.
  enum class Step : std::uint8_t {
    relay,       // its reply is the client's
    status,      // the same, with the old fields
    look_up,     // reads the binding
    open,        // opens a session
    bind,        // writes the binding
    discard,     // closes that session, because another one was bound first
    keep_alive,  // open_session for an id that is bound
  };
  // An unanswered request of a client.
  struct Call {
    net::ConnectionId connection;
    std::uint64_t client_id = 0;
    Instant deadline;
    std::uint64_t id = 0;  // of its requests to the node
    Step step = Step::relay;
    kv::Layout header;    // of its command, without key and value
    std::string command;  // in today's encoding, until the session is known
    SessionId opened;     // by this call
  };
  using Answer = std::optional<wire::ClientReply>;  // nothing: the call continues

  Answer begin(Call& call, wire::ClientRequest request);
  Answer advance(Call& call, wire::ValueReply reply);
  Answer find_binding(Call& call);
  Answer use_binding(Call& call, std::string_view binding);
  Answer without_binding(Call& call);
  Answer send(Call& call, Step step, wire::ClientRequest request);
  Answer execute(Call& call, Step step, const kv::Command& command);
  // Removes the call if it has an answer.
  Answer settle(const Call& call, Answer answer);
  [[nodiscard]] std::uint64_t bindings() const;

  Settings settings_;
  std::function<const kv::Tree&()> tree_;
  std::mt19937_64 random_;
  std::uint64_t last_id_ = 0;
  std::unordered_map<std::uint64_t, Call> calls_;
  std::deque<wire::ClientRequest> ready_;
  std::size_t openings_ = 0;
  std::size_t waiting_bytes_ = 0;
  bool has_logged_use_ = false;
  bool has_logged_limit_ = false;
};

}  // namespace paxledger::compat
