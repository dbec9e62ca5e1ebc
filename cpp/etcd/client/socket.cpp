#include "etcd/client/socket.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

#include "base/try.hpp"
#include "etcd/client/dial.hpp"
#include "etcd/tls/chain.hpp"

namespace paxledger::etcd {
namespace {

using ClientContext = std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>;

std::string first_tls_error() {
  const unsigned long code = ERR_peek_error();
  if (ERR_SYSTEM_ERROR(code)) return std::strerror(ERR_GET_REASON(code));
  const char* const reason = ERR_reason_error_string(code);
  return reason == nullptr ? "unknown error" : reason;
}

Result<ClientContext> make_client_context(const config::EtcdAccess& access) {
  const auto unusable = [](const std::string& file, const std::string& purpose) {
    return Error{ErrorCode::configuration,
                 "cannot use " + file + " as " + purpose + ": " + first_tls_error()};
  };
  ERR_clear_error();
  ClientContext owner(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* const context = owner.get();
  invariant(context != nullptr, "there is memory");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // As in etcd's own clients, the named authority need not be a root.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  find_issuers_by_signature(SSL_CTX_get_cert_store(context));
  SSL_CTX_set_cert_verify_callback(
      context, [](X509_STORE_CTX* check, void*) { return verify_chain(check) ? 1 : 0; }, nullptr);
  // An encrypted key fails, instead of asking on a terminal that a service does not have.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });
  if (access.cacert.empty()) {
    SSL_CTX_set_default_verify_paths(context);
  } else if (SSL_CTX_load_verify_file(context, access.cacert.c_str()) != 1) {
    return unusable(access.cacert, "the certificate of etcd's authority");
  }
  if (access.cert.empty()) return owner;
  if (SSL_CTX_use_certificate_chain_file(context, access.cert.c_str()) != 1) {
    return unusable(access.cert, "the client certificate");
  }
  if (SSL_CTX_use_PrivateKey_file(context, access.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    return unusable(access.key, "the key of " + access.cert);
  }
  return owner;
}

Error explain_tls_failure(const SSL* tls) {
  if (const long verdict = SSL_get_verify_result(tls); verdict != X509_V_OK) {
    return {ErrorCode::configuration, "its certificate is not trusted (" +
                                          std::string(X509_verify_cert_error_string(verdict)) +
                                          "); check --etcd-cacert and the host in the URL"};
  }
  const int alert = ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET;
  if (alert < 0) return unreachable("TLS has failed (" + first_tls_error() + ")");
  if (alert == SSL_AD_DECODE_ERROR || alert == SSL_AD_UNRECOGNIZED_NAME ||
      alert == SSL_AD_PROTOCOL_VERSION) {
    return {ErrorCode::configuration, "it refuses the handshake (" + first_tls_error() +
                                          "); check the host in the URL, and its versions of TLS"};
  }
  const std::string what = SSL_get_certificate(tls) == nullptr ? "it wants a" : "it refuses the";
  return {ErrorCode::configuration, what + " client certificate (" + first_tls_error() +
                                        "); check --etcd-cert and --etcd-key"};
}

}  // namespace

Error unreachable(const std::string& why) {
  return {ErrorCode::io, why, Reason::cannot_connect};
}

Socket::~Socket() {
  SSL_free(tls_);
}

Result<bool> Socket::wait_for(short events, Deadline deadline) {
  constexpr std::int64_t kSliceMilliseconds = 100;
  while (!stop_.stop_requested()) {
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
    const auto slice = std::clamp<std::int64_t>(left.count(), 0, kSliceMilliseconds);
    pollfd wanted{descriptor_.get(), events, 0};
    if (::poll(&wanted, 1, static_cast<int>(slice)) > 0) return true;
    if (slice == 0) return false;
  }
  return Error{ErrorCode::shutting_down, "it was interrupted"};
}

Result<void> Socket::connect(const config::EtcdEndpoint& endpoint, const config::EtcdAccess& access,
                             std::vector<net::Address>& addresses, Deadline deadline) {
  invariant(!descriptor_.is_open(), "a socket connects once");
  ASSIGN_OR_RETURN(descriptor, dial(addresses, deadline, stop_));
  descriptor_ = std::move(descriptor);
  return endpoint.has_tls ? shake_hands(endpoint.address, access, deadline) : Result<void>();
}

Result<std::string_view> Socket::read_plain(Deadline deadline) {
  for (;;) {
    ASSIGN_OR_RETURN(is_readable, wait_for(POLLIN, deadline));
    if (!is_readable) return std::string_view();
    const ssize_t count = ::read(descriptor_.get(), buffer_.data(), buffer_.size());
    if (count > 0) return std::string_view(buffer_.data(), static_cast<std::size_t>(count));
    if (count == 0) return unreachable("it has closed the connection");
    if (errno != EAGAIN && errno != EINTR) return unreachable(std::strerror(errno));
  }
}

Result<void> Socket::write_plain(std::string_view bytes, Deadline deadline) {
  while (!bytes.empty()) {
    ASSIGN_OR_RETURN(is_writable, wait_for(POLLOUT, deadline));
    if (!is_writable) return unreachable("it takes no data");
    const ssize_t count = ::send(descriptor_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (count < 0 && errno != EAGAIN && errno != EINTR) return unreachable(std::strerror(errno));
    if (count > 0) bytes.remove_prefix(static_cast<std::size_t>(count));
  }
  return {};
}

Result<void> Socket::shake_hands(const net::Address& address, const config::EtcdAccess& access,
                                 Deadline deadline) {
  constexpr std::array<unsigned char, 3> kHttp2{2, 'h', '2'};
  ASSIGN_OR_RETURN(context, make_client_context(access));
  tls_ = SSL_new(context.get());
  invariant(tls_ != nullptr, "there is memory");
  SSL_set_bio(tls_, BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_set_alpn_protos(tls_, kHttp2.data(), kHttp2.size());
  // A final dot is for the name server alone (RFC 6066, section 3).
  std::string host = address.host;
  if (host.ends_with('.')) host.pop_back();
  if (address.is_name()) SSL_set_tlsext_host_name(tls_, host.c_str());
  if (SSL_set1_host(tls_, host.c_str()) != 1) {
    return Error{ErrorCode::configuration, "no certificate can be for " + address.host};
  }
  for (;;) {
    ERR_clear_error();
    const int code = SSL_connect(tls_);
    if (code == 1) return send_records(deadline);
    const auto is_in_time = continue_tls(code, deadline);
    if (!is_in_time) {
      Error error = is_in_time.error();
      if (error.code == ErrorCode::io) error.message += "; does it serve http:// instead?";
      return error;
    }
    if (!*is_in_time) return unreachable("it does not answer");
  }
}

Result<void> Socket::send_records(Deadline deadline) {
  std::size_t count = 0;
  while (BIO_read_ex(SSL_get_wbio(tls_), buffer_.data(), buffer_.size(), &count) == 1) {
    RETURN_IF_ERROR(write_plain({buffer_.data(), count}, deadline));
  }
  return {};
}

Result<bool> Socket::continue_tls(int code, Deadline deadline) {
  const int error = SSL_get_error(tls_, code);
  if (error == SSL_ERROR_SSL) return explain_tls_failure(tls_);
  if (error != SSL_ERROR_WANT_READ) return unreachable("it has closed the connection");
  RETURN_IF_ERROR(send_records(deadline));
  ASSIGN_OR_RETURN(records, read_plain(deadline));
  if (records.empty()) return false;
  BIO_write(SSL_get_rbio(tls_), records.data(), static_cast<int>(records.size()));
  return true;
}

Result<std::string_view> Socket::read(Deadline deadline) {
  if (tls_ == nullptr) return read_plain(deadline);
  for (;;) {
    ERR_clear_error();
    std::size_t count = 0;
    const int code = SSL_read_ex(tls_, buffer_.data(), buffer_.size(), &count);
    if (code == 1) return std::string_view(buffer_.data(), count);
    ASSIGN_OR_RETURN(is_in_time, continue_tls(code, deadline));
    if (!is_in_time) return std::string_view();
  }
}

Result<void> Socket::write(std::string_view bytes, Deadline deadline) {
  if (tls_ == nullptr) return write_plain(bytes, deadline);
  ERR_clear_error();
  std::size_t count = 0;
  if (SSL_write_ex(tls_, bytes.data(), bytes.size(), &count) != 1) return explain_tls_failure(tls_);
  auto sent = send_records(deadline);
  if (sent) return sent;
  // A server that refuses the client's certificate says so before it hangs up.
  const auto last_words = read(Deadline());
  return last_words ? sent : last_words.error();
}

}  // namespace paxledger::etcd
