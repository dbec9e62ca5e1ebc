#include "servers/etcd/server/connection_pool.hpp"

#include <unistd.h>

#include <algorithm>

#include "servers/etcd/server/connection.hpp"

namespace paxledger::etcd {

ConnectionPool::ConnectionPool(Loop& loop, Service& service, ServerOptions options)
    : loop_(loop),
      service_(service),
      options_(std::move(options)),
      read_buffer_(std::size_t{64} * 1024) {}

ConnectionPool::~ConnectionPool() {
  *self_ = nullptr;
  close_all();
  close_handlers();
}

void ConnectionPool::adopt(os::Descriptor descriptor, ssl_ctx_st* tls, const Listener& listener) {
  if (open_count_ >= limits().connections && !close_idle()) {
    note("refused a connection: all " + std::to_string(open_count_) + " are in use");
    return;
  }
  auto owner = std::make_unique<Connection>(*this, std::move(descriptor), tls, listener);
  Connection& connection = *owner;
  connections_.emplace(&connection, std::move(owner));
  ++open_count_;
  connection.start();
  if (!sweep_.is_pending()) sweep_later();
}

// Connections without a finished handshake are closed first, so that strangers displace no client.
bool ConnectionPool::close_idle() {
  const auto rank = [](const Connection* each) {
    return std::pair(each->is_established(), each->idle_since());
  };
  Connection* chosen = nullptr;
  for (const auto& [each, owner] : connections_) {
    if (each->is_closed() || each->idle_since() == Instant::never()) continue;
    if (chosen == nullptr || rank(each) < rank(chosen)) chosen = each;
  }
  if (chosen != nullptr) chosen->drop("it is idle, and there are too many connections");
  return chosen != nullptr;
}

void ConnectionPool::drain(Duration time_max, std::function<void()> done) {
  on_drained_ = std::move(done);
  drain_deadline_ = loop_.after(time_max, [this] {
    // Some HTTP clients silently repeat a request if a reused connection closes without a reply.
    for (const auto& [each, owner] : connections_) each->time_out_calls();
    flush();
    close_all();
  });
  for (const auto& [each, owner] : connections_) each->drain();
  request_flush();
}

void ConnectionPool::note(const std::string& line) {
  if (!options_.log || loop_.now() < quiet_until_) return;
  quiet_until_ = loop_.now() + std::chrono::seconds(1);
  options_.log(line);
}

std::shared_ptr<Account> ConnectionPool::new_account() const {
  return std::make_shared<Account>(usage_, limits());
}

void ConnectionPool::flush_later(Connection& connection) {
  due_.push_back(&connection);
  request_flush();
}

void ConnectionPool::retire(std::unique_ptr<StreamHandler> handler) {
  retired_.push_back(std::move(handler));
  request_flush();
}

void ConnectionPool::limit_unread_bytes() {
  while (usage_->unread_bytes > limits().unread_bytes) {
    Connection* worst = worst_reader();
    if (worst == nullptr) return;
    worst->drop("it has not read " + std::to_string(worst->account()->unread_bytes()) +
                " bytes of replies");
  }
}

// Returns the connection that has lagged longest, among those with at least half the average of
// unread bytes. The largest may just have got a large reply, and the oldest may hold next to
// nothing.
Connection* ConnectionPool::worst_reader() const {
  std::size_t count = 0;
  std::size_t bytes = 0;
  for (const auto& [each, owner] : connections_) {
    if (!each->account()->is_lagging()) continue;
    ++count;
    bytes += each->account()->unread_bytes();
  }
  Connection* worst = nullptr;
  for (const auto& [each, owner] : connections_) {
    const Account& account = *each->account();
    if (!account.is_lagging() || account.unread_bytes() < bytes / count / 2) continue;
    if (worst == nullptr || account.lagging_since() < worst->account()->lagging_since()) {
      worst = each;
    }
  }
  return worst;
}

void ConnectionPool::destroy(Connection& connection) {
  connections_.erase(&connection);
}

void ConnectionPool::request_flush() {
  if (std::exchange(is_flush_requested_, true)) return;
  loop_.at_flush([self = self_] {
    if (*self != nullptr) (*self)->flush();
  });
}

void ConnectionPool::flush() {
  close_handlers();
  is_flush_requested_ = false;
  flushing_.swap(due_);
  for (Connection* each : flushing_) each->flush();
  flushing_.clear();
  if (on_drained_ && connections_.empty() && retired_.empty()) {
    drain_deadline_.cancel();
    loop_.defer(std::exchange(on_drained_, nullptr));
  }
}

void ConnectionPool::close_handlers() {
  while (!retired_.empty()) {
    for (std::unique_ptr<StreamHandler>& handler : std::exchange(retired_, {})) {
      handler->on_close();
      handler.reset();
    }
  }
}

void ConnectionPool::sweep_later() {
  const Duration shortest =
      std::min({limits().handshake_time, limits().request_time, limits().idle_time});
  sweep_ = loop_.after(std::min<Duration>(shortest / 2, std::chrono::seconds(1)), [this] {
    for (const auto& [each, owner] : connections_) each->sweep();
    if (!connections_.empty()) sweep_later();
  });
}

void ConnectionPool::close_all() {
  for (const auto& [each, owner] : connections_) each->close();
}

}  // namespace paxledger::etcd
