// All connections of a server, and the limits that they share.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/os/descriptor.hpp"
#include "servers/etcd/server/account.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/server/loop.hpp"
#include "servers/etcd/server/options.hpp"

struct ssl_ctx_st;

namespace paxledger::etcd {

class Connection;

class ConnectionPool {
 public:
  ConnectionPool(Loop& loop, Service& service, ServerOptions options);
  ~ConnectionPool();
  ConnectionPool(const ConnectionPool&) = delete;
  ConnectionPool& operator=(const ConnectionPool&) = delete;

  // Takes a socket that does not block. At the limit it replaces an idle connection, or is closed.
  void adopt(os::Descriptor descriptor, ssl_ctx_st* tls, const Listener& listener = {});
  // Closes the connection that is missed least, if there is an idle one.
  bool close_idle();
  void drain(Duration time_max, std::function<void()> done);
  // Logs the line, unless one was logged within a second.
  void note(const std::string& line);

  // Connections and exchanges call these.
  [[nodiscard]] Loop& loop() const { return loop_; }
  [[nodiscard]] Service& service() const { return service_; }
  [[nodiscard]] const ServerOptions& options() const { return options_; }
  [[nodiscard]] const ServerLimits& limits() const { return options_.limits; }
  [[nodiscard]] const Usage& usage() const { return *usage_; }
  [[nodiscard]] std::shared_ptr<Account> new_account() const;
  [[nodiscard]] std::span<char> read_buffer() { return read_buffer_; }
  [[nodiscard]] std::string& write_buffer() { return write_buffer_; }
  void flush_later(Connection& connection);
  // Calls on_close() at the next flush.
  void retire(std::unique_ptr<StreamHandler> handler);
  // Closes connections until the unread bytes are within the limit.
  void limit_unread_bytes();
  void note_closed() { --open_count_; }
  void destroy(Connection& connection);

 private:
  void request_flush();
  void flush();
  void close_handlers();
  void sweep_later();
  void close_all();
  [[nodiscard]] Connection* worst_reader() const;

  Loop& loop_;
  Service& service_;
  ServerOptions options_;
  std::shared_ptr<Usage> usage_ = std::make_shared<Usage>();
  std::unordered_map<Connection*, std::unique_ptr<Connection>> connections_;
  std::size_t open_count_ = 0;

  std::vector<Connection*> due_;
  std::vector<Connection*> flushing_;
  std::vector<std::unique_ptr<StreamHandler>> retired_;
  bool is_flush_requested_ = false;
  // Tasks of the loop that outlive the pool find null here.
  std::shared_ptr<ConnectionPool*> self_ = std::make_shared<ConnectionPool*>(this);

  std::vector<char> read_buffer_;
  std::string write_buffer_;
  Timer sweep_;
  Timer drain_deadline_;
  std::function<void()> on_drained_;
  Instant quiet_until_;
};

}  // namespace paxledger::etcd
