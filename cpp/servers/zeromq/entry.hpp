// One address of the front: its connections, and what they share.
#pragma once

#include <map>

#include "base/os/descriptor.hpp"
#include "servers/zeromq/requests/requests.hpp"
#include "servers/zeromq/senders/publisher.hpp"
#include "servers/zeromq/setup.hpp"
#include "servers/zeromq/sockets/address_lock.hpp"
#include "servers/zeromq/sockets/connection.hpp"
#include "servers/zeromq/sockets/dialer.hpp"
#include "servers/zeromq/sockets/listener.hpp"
#include "servers/zeromq/subscribers/subscriptions.hpp"
#include "servers/zeromq/workers/pull_workers.hpp"

namespace paxledger::zeromq {

// The two halves of the programs. Senders stop first, because they may wait for workers.
enum class Side : std::uint8_t { senders, readers };

class Entry {
 public:
  // What an entry needs from its front.
  struct Hooks {
    std::function<bool()> has_room_for_connection;
    std::function<void()> search_journals;
  };

  Entry(Services& services, config::ZeromqEntry settings, SharedFeed& feed, Hooks hooks);
  Entry(const Entry&) = delete;
  Entry& operator=(const Entry&) = delete;
  ~Entry() { finish(); }

  // Listens or connects. Without a `lock_folder`, it shares its address with no other front. The
  // message of an error names the entry.
  [[nodiscard]] Result<void> open(const std::filesystem::path& lock_folder, Admission admission);
  // Returns whether it can go on with these settings, and so keep its connections.
  [[nodiscard]] bool can_serve(config::ZeromqEntry settings) const;
  // Closes the connections that are no longer admitted. Precondition: can_serve(settings).
  void readmit(const config::ZeromqEntry& settings, Admission admission);
  // Begins to store and to take messages. Idempotent. Precondition: its topic is prepared.
  void start();
  void tick();

  // The steps of a stop. The first drain also ends the accepting of connections.
  void drain(Side side);
  void shut(Side side);
  void reset_senders();
  // Returns whether that side has connections, or messages that the cluster is about to store.
  [[nodiscard]] bool is_busy(Side side) const;
  // Lets another front take over the senders, once this one has stored all that it has read.
  void hand_over_if_done();
  // Closes what is left, and the journal. Idempotent.
  void finish();

  void add_to(Report& report) const;
  [[nodiscard]] const Journal& journal() const { return publisher_.forwarder().journal(); }
  [[nodiscard]] const auto& connections() const { return connections_; }
  [[nodiscard]] const config::ZeromqEntry& settings() const { return settings_; }

 private:
  void add_connection(os::Descriptor socket);
  [[nodiscard]] std::unique_ptr<Role> make_role(Connection& connection);
  // Returns false after it has refused the connection.
  [[nodiscard]] bool admit_user(Connection& connection) const;
  // Returns why the entry cannot serve this type, or an empty text.
  [[nodiscard]] std::string misfit_of(zmtp::SocketType type) const;
  void note_pause();
  void resume_senders();
  void close_requesters();
  void keep_order_behind_predecessor();

  Services& services_;
  config::ZeromqEntry settings_;
  const Hooks hooks_;
  Tally tally_;
  Admission admission_;

  Publisher publisher_;
  Subscriptions subscriptions_;
  PullWorkers pull_workers_;
  Requests requests_;
  AddressLock address_lock_;
  // An entry has either a listener or a dialer.
  std::optional<Listener> listener_;
  std::optional<Dialer> dialer_;

  bool is_paused_ = false;
  bool is_finished_ = false;
  std::uint64_t last_connection_ = 0;
  // Declared last, because the roles of the connections use the parts above.
  std::map<std::uint64_t, std::unique_ptr<Connection>> connections_;
};

}  // namespace paxledger::zeromq
