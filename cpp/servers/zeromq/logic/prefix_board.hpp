// The prefixes of all SUB sockets that one front has for a topic.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace paxledger::zeromq {

// As in zmq_proxy, listeners hear only the first subscription of a prefix, and the last cancel.
class PrefixBoard {
 public:
  // It must not change the board.
  using Listener = std::function<void(std::string_view prefix, bool is_wanted)>;

  // A socket adds a prefix once, and removes only what it has added.
  void add(std::string_view prefix);
  void remove(std::string_view prefix);

  // Tells the listener all present prefixes, and then each change until forget().
  void listen(const void* owner, Listener listener);
  void forget(const void* owner) { listeners_.erase(owner); }

 private:
  std::map<std::string, std::size_t, std::less<>> sockets_;  // by prefix
  std::map<const void*, Listener> listeners_;
};

}  // namespace paxledger::zeromq
