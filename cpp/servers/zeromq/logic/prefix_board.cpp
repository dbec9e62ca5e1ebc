#include "servers/zeromq/logic/prefix_board.hpp"

#include "base/invariant.hpp"

namespace paxledger::zeromq {

void PrefixBoard::add(std::string_view prefix) {
  if (++sockets_[std::string(prefix)] > 1) return;
  for (const auto& [owner, listener] : listeners_) listener(prefix, true);
}

void PrefixBoard::remove(std::string_view prefix) {
  const auto found = sockets_.find(prefix);
  invariant(found != sockets_.end(), "a socket removes only a prefix that it has added");
  if (--found->second > 0) return;
  sockets_.erase(found);
  for (const auto& [owner, listener] : listeners_) listener(prefix, false);
}

void PrefixBoard::listen(const void* owner, Listener listener) {
  for (const auto& [prefix, sockets] : sockets_) listener(prefix, true);
  listeners_.insert_or_assign(owner, std::move(listener));
}

}  // namespace paxledger::zeromq
