#include "servers/etcd/server/server.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <list>
#include <system_error>

#include "base/os/descriptor.hpp"
#include "base/try.hpp"
#include "network/net/polling/descriptors.hpp"
#include "servers/etcd/server/connection_pool.hpp"
#include "servers/etcd/server/tls_context.hpp"

namespace paxledger::etcd {
namespace {

constexpr int kAcceptsPerTurn = 32;
constexpr Duration kAcceptPause = std::chrono::milliseconds(50);
// Descriptors reserved for the connections to the cluster, and for files.
constexpr int kSpareDescriptors = 96;

void set_socket_option(const os::Descriptor& descriptor, int level, int name, int value) {
  setsockopt(descriptor.get(), level, name, &value, sizeof value);
}

// Accepted sockets inherit the options.
Result<os::Descriptor> open_listener(const net::Address& address) {
  const net::SocketAddress local = net::SocketAddress::of(address).value();
  os::Descriptor descriptor(
      socket(local.storage.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (descriptor.is_open()) {
    set_socket_option(descriptor, SOL_SOCKET, SO_REUSEADDR, 1);
    if (address.is_ipv6()) set_socket_option(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    set_socket_option(descriptor, IPPROTO_TCP, TCP_NODELAY, 1);
    // Replies take turns only until the kernel has them, and it would queue megabytes.
    set_socket_option(descriptor, IPPROTO_TCP, TCP_NOTSENT_LOWAT, 256 * 1024);
    // The watches of a machine that has vanished end after two minutes.
    set_socket_option(descriptor, SOL_SOCKET, SO_KEEPALIVE, 1);
    set_socket_option(descriptor, IPPROTO_TCP, TCP_KEEPIDLE, 60);
    set_socket_option(descriptor, IPPROTO_TCP, TCP_KEEPINTVL, 15);
    set_socket_option(descriptor, IPPROTO_TCP, TCP_KEEPCNT, 4);
    if (bind(descriptor.get(), local.raw(), local.length) == 0 &&
        listen(descriptor.get(), SOMAXCONN) == 0) {
      return descriptor;
    }
  }
  const std::string reason = std::generic_category().message(errno);
  return Error{ErrorCode::io, "cannot listen on " + address.text() + ": " + reason};
}

bool demands_certificates(const ServerOptions& options, const Listener& listener) {
  return listener.has_tls && !options.tls.trusted_ca_file.empty();
}

Result<void> check_listener(const ServerOptions& options, const Listener& listener,
                            bool is_loopback) {
  if (listener.has_tls && options.tls.cert_file.empty()) {
    return Error{ErrorCode::configuration, listener.url() + " needs --cert-file and --key-file"};
  }
  if (is_loopback || demands_certificates(options, listener) || listener.is_for_metrics) return {};
  if (!options.is_insecure) {
    return Error{ErrorCode::configuration,
                 "refusing to listen on " + listener.address.text() +
                     " without client certificates, for anybody there could read and write: give "
                     "--cert-file, --key-file, --trusted-ca-file and --client-cert-auth, or listen "
                     "on 127.0.0.1. --insecure allows it"};
  }
  if (!options.log) return {};
  options.log("warning: anybody who reaches " + listener.url() +
              " can read and write, unless authentication is enabled" +
              (listener.has_tls ? "" : "; data and passwords are not encrypted"));
  return {};
}

// Returns null if certificates protect the listener, or if it is open to other machines anyway.
Result<std::shared_ptr<net::LocalGuard>> guard_of(const ServerOptions& options,
                                                  const Listener& listener,
                                                  const net::Address& address) {
  if (!address.is_loopback() || demands_certificates(options, listener)) {
    return std::shared_ptr<net::LocalGuard>();
  }
  return net::LocalGuard::open(options.local_users, net::LocalGuard::Setting::file_or_option);
}

// Returns the address to bind, if the options allow this listener.
Result<net::Address> allowed_address(const ServerOptions& options, const Listener& listener) {
  const net::Address& given = listener.address;
  ASSIGN_OR_RETURN(address, given.is_name() ? net::resolve_local(given) : given);
  RETURN_IF_ERROR(check_listener(options, listener, address.is_loopback()));
  return address;
}

class Acceptor final : public Loop::Watcher {
 public:
  Acceptor(ConnectionPool& pool, TlsContext& tls, Listener listener, os::Descriptor descriptor)
      : loop_(pool.loop()),
        tls_(tls),
        pool_(pool),
        listener_(std::move(listener)),
        descriptor_(std::move(descriptor)) {}
  ~Acceptor() override { stop(); }

  void stop() {
    pause_.cancel();
    descriptor_.reset();
  }

  void on_ready(Selector::Events) override {
    for (int i = 0; i < kAcceptsPerTurn && descriptor_.is_open(); ++i) {
      os::Descriptor accepted(
          accept4(descriptor_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (accepted.is_open()) {
        pool_.adopt(std::move(accepted), listener_.has_tls ? tls_.current() : nullptr, listener_);
        continue;
      }
      const int error = errno;
      const bool lacks_resources =
          error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
      // accept() reports that even if nobody waits, which is known only at the first try.
      if (lacks_resources && i == 0 && !pool_.close_idle()) pause(error);
      return;
    }
  }

 private:
  // The socket stays ready, and would keep the loop spinning.
  void pause(int error) {
    pool_.note("cannot accept connections: " + std::generic_category().message(error));
    loop_.change(descriptor_.get(), 0, *this);
    pause_ = loop_.after(kAcceptPause,
                         [this] { loop_.change(descriptor_.get(), Selector::kReadable, *this); });
  }

  Loop& loop_;
  TlsContext& tls_;
  ConnectionPool& pool_;
  Listener listener_;
  os::Descriptor descriptor_;
  Timer pause_;
};

class Acceptors final : public Server {
 public:
  Acceptors(Loop& loop, Service& service, ServerOptions options, TlsContext tls)
      : tls_(std::move(tls)), pool_(loop, service, std::move(options)) {}

  Result<void> add(Listener listener) {
    ASSIGN_OR_RETURN(address, allowed_address(pool_.options(), listener));
    ASSIGN_OR_RETURN(guard, guard_of(pool_.options(), listener, address));
    listener.guard = std::move(guard);
    ASSIGN_OR_RETURN(socket, open_listener(address));
    const int descriptor = socket.get();
    Acceptor& acceptor =
        acceptors_.emplace_back(pool_, tls_, std::move(listener), std::move(socket));
    net::SocketAddress local;
    local.length = sizeof local.storage;
    getsockname(descriptor, local.raw(), &local.length);
    if (port_ == 0) port_ = local.address().port;
    if (pool_.loop().watch(descriptor, Selector::kReadable, acceptor)) return {};
    return Error{ErrorCode::io,
                 "cannot watch the socket: " + std::generic_category().message(errno)};
  }

  [[nodiscard]] std::uint16_t port() const override { return port_; }

  void drain(Duration time_max, std::function<void()> done) override {
    for (Acceptor& each : acceptors_) each.stop();
    pool_.drain(time_max, std::move(done));
  }

 private:
  TlsContext tls_;
  ConnectionPool pool_;
  std::list<Acceptor> acceptors_;
  std::uint16_t port_ = 0;
};

}  // namespace

Result<void> Server::check(const ServerOptions& options) {
  RETURN_IF_ERROR(TlsContext::load(options));
  for (const Listener& listener : options.listeners) {
    ASSIGN_OR_RETURN(address, allowed_address(options, listener));
    RETURN_IF_ERROR(guard_of(options, listener, address));
  }
  return {};
}

Result<std::unique_ptr<Server>> Server::listen(Loop& loop, Service& service,
                                               ServerOptions options) {
  ASSIGN_OR_RETURN(tls, TlsContext::load(options));
  (void)net::raise_descriptor_limit();  // a low limit only means fewer connections
  const auto available =
      static_cast<std::size_t>(std::max(net::descriptor_limit() - kSpareDescriptors, 16));
  options.limits.connections = std::min(options.limits.connections, available);

  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes without MSG_NOSIGNAL
  auto server = std::make_unique<Acceptors>(loop, service, options, std::move(tls));
  for (const Listener& listener : options.listeners) {
    RETURN_IF_ERROR(server->add(listener));
  }
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace paxledger::etcd
