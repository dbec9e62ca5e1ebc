// Listens at the address of an entry, and shares it with the front that this one replaces.
//
// A restart must overlap, or the queue of a PUB socket overflows. But SO_REUSEPORT would also let
// the fronts of two clusters share a port without a word. So each front holds a shared lock on a
// file that is named for the address, in the data folder of its cluster. It shares an address that
// is in use only if another process holds that lock.
//
// For ipc://, the new front replaces the socket file, as it does one that nobody listens at. The
// abstract namespace has no file, so there it waits until its predecessor has stopped.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <functional>
#include <memory>

#include "network/config/zeromq_settings.hpp"
#include "network/net/polling/loop.hpp"
#include "tools/zeromq/sockets/descriptor.hpp"

namespace paxledger::zeromq {

class Listener final : private net::Loop::Watcher {
 public:
  using Accepted = std::function<void(Descriptor)>;

  Listener(net::Loop& loop, config::ZeromqAddress address, Accepted accepted)
      : loop_(loop), address_(std::move(address)), accepted_(std::move(accepted)) {}
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;
  ~Listener() override { close(); }

  // Without a `lock_folder`, it shares with no other front. It waits for the name server if the
  // host is a name. Errors: io.
  [[nodiscard]] Result<void> open(const std::filesystem::path& lock_folder);
  void tick();
  void close();

 private:
  void on_ready(net::Selector::Events events) override;
  // Returns whether another front has the lock.
  [[nodiscard]] bool take_lock(const std::filesystem::path& folder);
  [[nodiscard]] Result<void> open_tcp(bool has_predecessor);
  [[nodiscard]] Result<void> open_ipc(bool has_predecessor);
  [[nodiscard]] Result<void> listen_at(const net::SocketAddress& address, bool shares_port);
  [[nodiscard]] bool has_file() const { return address_.is_ipc() && address_.ipc_path[0] != '@'; }
  [[nodiscard]] ino_t inode_of_file() const;

  net::Loop& loop_;
  const config::ZeromqAddress address_;
  const Accepted accepted_;
  Descriptor lock_;
  Descriptor socket_;
  ino_t inode_ = 0;  // of the socket file that this listener has made
  bool is_open_ = false;
};

}  // namespace paxledger::zeromq
