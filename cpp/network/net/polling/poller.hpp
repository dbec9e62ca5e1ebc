// Waits for several sockets and descriptors.
#pragma once

#include <poll.h>

#include <cstddef>
#include <optional>
#include <vector>

#include "base/time.hpp"
#include "network/net/polling/polled_socket.hpp"

namespace paxledger::net {

// Level-triggered: a socket with an unread message is readable in every wait(). Sockets must
// outlive the poller. The thread that owns the sockets owns it.
class Poller {
 public:
  // The first item has index 0, the next one 1, …
  void add(PolledSocket& socket);
  void add(int descriptor);
  // The descriptor at `index` ends no further wait(). The other items keep their indices.
  void ignore(std::size_t index) { polled_[index] = {-1, 0, 0}; }

  // Returns when an item is readable, after `timeout` (nothing: never), or after a signal.
  void wait(std::optional<Duration> timeout);

  // After wait(). The socket may still turn out to have no message.
  [[nodiscard]] bool readable(std::size_t index) const {
    return items_[index].unread || (polled_[index].revents & POLLIN) != 0;
  }

 private:
  struct Item {
    PolledSocket* socket = nullptr;
    bool unread = false;
  };
  std::vector<Item> items_;
  std::vector<pollfd> polled_;  // as long as items_
};

}  // namespace paxledger::net
