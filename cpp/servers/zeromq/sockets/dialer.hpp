// Connects to the address of a program that binds.
//
// If two fronts did that, each message of a PUB socket would be stored twice. So a front connects
// only while it has a lock in the cluster. An outage ends that lock, but hanging up would then lose
// messages that the front can buffer. So it stays connected, queues for the lock again, and hangs
// up only when it sees that another front has it.
#pragma once

#include "base/os/descriptor.hpp"
#include "client/coordination/hold.hpp"
#include "network/config/zeromq_settings.hpp"
#include "network/net/addresses/lookup.hpp"
#include "servers/zeromq/services.hpp"
#include "servers/zeromq/tally.hpp"

namespace paxledger::zeromq {

class Dialer {
 public:
  // `dialed` gets a socket that is connecting. `displaced` must end that connection.
  Dialer(Services& services, Tally& tally, const config::ZeromqEntry& entry,
         std::function<void(os::Descriptor)> dialed, std::function<void()> displaced);

  void tick();
  // The socket that was dialed last has closed.
  void note_closed() { socket_.reset(); }
  // Makes no further connections, and keeps the lock.
  void stop() { is_stopped_ = true; }
  void release_lock();

  [[nodiscard]] bool is_standby() const { return !may_dial_; }

 private:
  void keep_lock();
  void check_holder();
  void dial();
  void follow_name();
  [[nodiscard]] std::vector<net::Address> look_up();
  [[nodiscard]] std::optional<net::SocketAddress> next_address();

  Services& services_;
  Tally& tally_;
  const config::ZeromqAddress address_;
  const std::string lock_name_;
  const std::function<void(os::Descriptor)> dialed_;
  const std::function<void()> displaced_;
  Callbacks callbacks_{services_.loop};

  std::shared_ptr<client::Hold> lock_;  // the lock of the entry, held or waited for
  bool has_lock_ = false;
  bool may_dial_ = false;  // This front was the last known holder of the lock.
  bool is_checking_ = false;
  bool is_stopped_ = false;
  std::optional<int> socket_;    // of the connection, only for questions to the kernel
  net::Address dialed_address_;  // set if the host is a name

  std::optional<net::Lookup> lookup_;
  std::vector<net::Address> untried_;  // what the last lookup has found
  Instant lookup_at_;
};

}  // namespace paxledger::zeromq
