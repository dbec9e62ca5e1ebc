// Listens at the address of an entry, and shares it with the front that this one replaces.
//
// A restart must overlap, or the queue of a PUB socket overflows. So a front shares a port that is
// in use, but only with a predecessor of its own cluster (address_lock.hpp).
//
// For ipc://, the new front replaces the socket file, as it does one that nobody listens at. The
// abstract namespace has no file, so there it waits until its predecessor has stopped.
#pragma once

#include <sys/types.h>

#include <functional>
#include <memory>

#include "base/os/descriptor.hpp"
#include "network/config/zeromq_settings.hpp"
#include "network/net/polling/loop.hpp"

namespace paxledger::zeromq {

class Listener final : private net::Loop::Watcher {
 public:
  using Accepted = std::function<void(os::Descriptor)>;

  Listener(net::Loop& loop, config::ZeromqAddress address, Accepted accepted)
      : loop_(loop), address_(std::move(address)), accepted_(std::move(accepted)) {}
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  ~Listener() override { close(); }

  // The host may be the name of an interface. For any other name, it waits for the name server.
  // Errors: io.
  [[nodiscard]] Result<void> open(bool has_predecessor);
  void tick();
  void close();

 private:
  void on_ready(net::Selector::Events events) override;
  [[nodiscard]] Result<void> open_tcp(bool has_predecessor);
  [[nodiscard]] Result<void> open_ipc(bool has_predecessor);
  [[nodiscard]] Result<void> listen_at(const net::SocketAddress& address, bool shares_port);
  [[nodiscard]] bool has_file() const { return address_.is_ipc() && address_.ipc_path[0] != '@'; }
  [[nodiscard]] ino_t inode_of_file() const;

  net::Loop& loop_;
  const config::ZeromqAddress address_;
  const Accepted accepted_;
  os::Descriptor socket_;
  ino_t inode_ = 0;  // of the socket file that this listener has made
  bool is_open_ = false;
};

}  // namespace paxledger::zeromq
