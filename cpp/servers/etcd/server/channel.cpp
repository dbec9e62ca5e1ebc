#include "servers/etcd/server/channel.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "base/invariant.hpp"
#include "network/net/addresses/address.hpp"
#include "servers/etcd/server/tls_context.hpp"

namespace paxledger::etcd {
namespace {

std::optional<std::size_t> transferred(ssize_t count) {
  if (count > 0) return static_cast<std::size_t>(count);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return 0;
  return std::nullopt;
}

}  // namespace

Channel::Channel(os::Descriptor descriptor, ssl_ctx_st* tls) : descriptor_(std::move(descriptor)) {
  if (tls == nullptr) return;
  tls_ = SSL_new(tls);
  invariant(tls_ != nullptr && SSL_set_fd(tls_, descriptor_.get()) == 1, "there is memory");
  SSL_set_accept_state(tls_);
}

std::optional<std::size_t> Channel::read(std::span<char> buffer) {
  if (tls_ == nullptr) return transferred(recv(descriptor_.get(), buffer.data(), buffer.size(), 0));
  read_waits_to_write_ = false;
  has_partial_record_ = false;
  ERR_clear_error();
  std::size_t count = 0;
  if (SSL_read_ex(tls_, buffer.data(), buffer.size(), &count) == 1) return count;
  return after_tls_failure(true);
}

std::optional<std::size_t> Channel::write(std::string_view bytes) {
  if (tls_ == nullptr) {
    return transferred(send(descriptor_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL));
  }
  ERR_clear_error();
  std::size_t total = 0;
  for (std::size_t count = 0; total < bytes.size(); total += count) {
    if (SSL_write_ex(tls_, bytes.data() + total, bytes.size() - total, &count) == 1) continue;
    if (!after_tls_failure(false)) return std::nullopt;
    break;
  }
  return total;
}

std::optional<std::size_t> Channel::after_tls_failure(bool is_read) {
  const int error = SSL_get_error(tls_, 0);
  if (error == SSL_ERROR_WANT_WRITE) {
    if (is_read) read_waits_to_write_ = true;
    return 0;
  }
  // Without renegotiation, no write has to read.
  if (error == SSL_ERROR_WANT_READ && is_read) {
    has_partial_record_ = true;
    return 0;
  }
  if (error == SSL_ERROR_SSL) {
    tls_error_ = take_tls_error();
    if (const long verdict = SSL_get_verify_result(tls_); verdict != X509_V_OK) {
      tls_error_.append(": ").append(X509_verify_cert_error_string(verdict));
    }
  }
  return std::nullopt;
}

bool Channel::has_buffered_input() const {
  return tls_ != nullptr && !has_partial_record_ && !read_waits_to_write_ &&
         SSL_has_pending(tls_) == 1;
}

std::string Channel::peer() const {
  net::SocketAddress address;
  address.length = sizeof address.storage;
  const bool is_known = getpeername(descriptor_.get(), address.raw(), &address.length) == 0 &&
                        address.storage.ss_family != AF_UNIX;
  return is_known ? address.address().text() : "a client";
}

// If the certificate has several common names, the last one counts, as in etcd.
std::string Channel::common_name() const {
  return common_name_of(tls_ == nullptr ? nullptr : SSL_get0_peer_certificate(tls_));
}

void Channel::end_output() {
  if (tls_ != nullptr && tls_error_.empty()) SSL_shutdown(tls_);
  SSL_free(std::exchange(tls_, nullptr));
  read_waits_to_write_ = false;
  shutdown(descriptor_.get(), SHUT_WR);
}

void Channel::close() {
  SSL_free(std::exchange(tls_, nullptr));
  descriptor_.reset();
}

}  // namespace paxledger::etcd
