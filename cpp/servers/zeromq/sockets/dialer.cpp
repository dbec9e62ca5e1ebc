#include "servers/zeromq/sockets/dialer.hpp"

#include <algorithm>
#include <array>

#include "base/os/input_file.hpp"
#include "base/os/text_file.hpp"
#include "client/coordination/locks.hpp"
#include "client/coordination/overview.hpp"
#include "servers/zeromq/sockets/stream_socket.hpp"

namespace paxledger::zeromq {
namespace {

// Machines may share a host name, and containers share the id of their machine's boot.
std::string machine_name() {
  std::array<char, 256> host{};
  ::gethostname(host.data(), host.size() - 1);
  const Result<std::string> boot = os::read_whole_file("/proc/sys/kernel/random/boot_id");
  return std::string(host.data()) + "/" + (boot ? os::first_word(*boot).substr(0, 8) : "");
}

std::string lock_name_of(const config::ZeromqEntry& entry) {
  const std::string place = entry.address.is_private() ? machine_name() + "/" : "";
  return entry.topic + "#lock/connect/" + place + entry.address.text();
}

}  // namespace

Dialer::Dialer(Services& services, Tally& tally, const config::ZeromqEntry& entry,
               std::function<void(os::Descriptor)> dialed, std::function<void()> displaced)
    : services_(services),
      tally_(tally),
      address_(entry.address),
      lock_name_(lock_name_of(entry)),
      dialed_(std::move(dialed)),
      displaced_(std::move(displaced)) {}

void Dialer::tick() {
  if (is_stopped_) return;
  keep_lock();
  if (may_dial_ && !has_lock_) check_holder();
  dial();
  follow_name();
}

void Dialer::keep_lock() {
  if (lock_ && !lock_->ending()) return;
  release_lock();
  lock_ = std::make_shared<client::Hold>(services_.client);
  const auto acquired = [this, asked = lock_.get()](const client::Outcome& outcome) {
    if (!outcome.ok() || asked != lock_.get()) return;
    has_lock_ = true;
    may_dial_ = true;
    dial();
  };
  client::acquire(*lock_, lock_name_, std::nullopt, kLeaseTtlMs, std::nullopt,
                  callbacks_.posted(acquired));
}

void Dialer::release_lock() {
  if (lock_) std::exchange(lock_, nullptr)->release(services_.errands.begin());
  has_lock_ = false;
}

void Dialer::check_holder() {
  if (std::exchange(is_checking_, true)) return;
  const auto checked = [this](const client::Outcome& holder) {
    is_checking_ = false;
    const bool is_other =
        holder.ok() && holder.value.view() != client::own_name(services_.client.host());
    if (has_lock_ || !is_other) return;
    may_dial_ = false;
    tally_.warn("displaced", "the front " + printable(holder.value.view()) + " has taken over");
    displaced_();
  };
  client::read_leader(services_.client, lock_name_, {}, callbacks_.posted(checked));
}

void Dialer::dial() {
  if (!may_dial_ || socket_ || is_stopped_) return;
  const std::optional<net::SocketAddress> address = next_address();
  if (!address) return;
  os::Descriptor socket = begin_connect(*address);
  if (!socket.is_open()) return;
  socket_ = socket.get();
  dialed_(std::move(socket));
}

// A silent connection may be kept for weeks, but the program may now be on another machine.
void Dialer::follow_name() {
  if (!socket_ || address_.is_ipc() || !address_.tcp.is_name()) return;
  if (link_state_of(*socket_) != LinkState::silent) return;
  const std::vector<net::Address> found = look_up();
  if (!found.empty() && std::ranges::count(found, dialed_address_) == 0) displaced_();
}

// Returns the addresses of the name when a lookup has ended. It begins at most one a second.
std::vector<net::Address> Dialer::look_up() {
  if (!lookup_ && services_.loop.now() >= lookup_at_) {
    lookup_at_ = services_.loop.now() + std::chrono::seconds(1);
    Result<net::Lookup> started = net::Lookup::start(net::resolve, address_.tcp);
    if (started) lookup_.emplace(std::move(*started));
  }
  const auto found = lookup_ ? lookup_->take() : std::nullopt;
  if (!found) return {};
  lookup_.reset();
  if (found->ok()) return found->value();
  tally_.warn("lookup", found->error().message);
  return {};
}

// A name is looked up again when all its addresses were tried.
std::optional<net::SocketAddress> Dialer::next_address() {
  if (address_.is_ipc()) return ipc_address(address_.ipc_path);
  if (!address_.tcp.is_name()) return net::SocketAddress::of(address_.tcp);

  if (untried_.empty()) untried_ = look_up();
  if (untried_.empty()) return std::nullopt;
  dialed_address_ = untried_.front();
  untried_.erase(untried_.begin());
  return net::SocketAddress::of(dialed_address_);
}

}  // namespace paxledger::zeromq
