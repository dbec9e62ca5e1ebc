// Tells an XPUB socket the prefixes of its topic's readers, as zmq_proxy does.
//
// The front itself has subscribed to everything, so the empty prefix is never told. Changes wait
// here while the socket does not read, and one that is taken back meanwhile is dropped.
#pragma once

#include <map>
#include <string>

#include "servers/zeromq/logic/prefix_board.hpp"
#include "servers/zeromq/sockets/connection.hpp"

namespace paxledger::zeromq {

// The connection and the board must outlive it.
class PrefixRelay {
 public:
  PrefixRelay(Connection& connection, PrefixBoard& board);
  PrefixRelay(const PrefixRelay&) = delete;
  PrefixRelay& operator=(const PrefixRelay&) = delete;
  ~PrefixRelay() { board_.forget(this); }

  // The role calls these from its own functions of the same names.
  void on_output_empty();
  [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

 private:
  using Changes = std::map<std::string, bool, std::less<>>;  // whether each prefix is wanted

  void note(std::string_view prefix, bool is_wanted);
  void drop(Changes::iterator change);

  Connection& connection_;
  PrefixBoard& board_;
  Changes changes_;
  std::size_t held_bytes_ = 0;
};

}  // namespace paxledger::zeromq
