#include "servers/etcd/server/tls_context.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <string_view>
#include <system_error>

#include "base/try.hpp"
#include "etcd/tls/chain.hpp"

namespace paxledger::etcd {
namespace {

// Changes when a file is written or replaced, also behind a symbolic link.
std::string stamp_of(const TlsOptions& files) {
  std::string stamp;
  for (const std::string* path :
       {&files.cert_file, &files.key_file, &files.trusted_ca_file, &files.client_crl_file}) {
    struct stat status {};
    if (!path->empty()) stat(path->c_str(), &status);
    stamp += std::to_string(status.st_ino) + ' ' + std::to_string(status.st_size) + ' ' +
             std::to_string(status.st_ctim.tv_sec) + ' ' + std::to_string(status.st_ctim.tv_nsec) +
             '\n';
  }
  return stamp;
}

int select_protocol(SSL*, const unsigned char** chosen, unsigned char* chosen_size,
                    const unsigned char* offered, unsigned offered_size, void*) {
  static constexpr unsigned char kOurs[] = "\x02h2\x08http/1.1";
  const int outcome = SSL_select_next_proto(const_cast<unsigned char**>(chosen), chosen_size, kOurs,
                                            sizeof kOurs - 1, offered, offered_size);
  return outcome == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_NOACK;
}

Error unusable(std::string_view flag, const std::string& path) {
  const unsigned long error = ERR_peek_error();
  const int number = ERR_SYSTEM_ERROR(error) ? ERR_GET_REASON(error) : 0;
  return {ErrorCode::configuration,
          "cannot use " + std::string(flag) + ' ' + path + ": " + take_tls_error(),
          number == EMFILE || number == ENFILE ? Reason::out_of_descriptors : Reason::none};
}

bool is_listed_as_revoked(X509_STORE_CTX* check, X509* certificate) {
  auto* const lists = X509_STORE_CTX_get1_crls(check, X509_get_issuer_name(certificate));
  bool is_listed = false;
  for (int i = 0; i < sk_X509_CRL_num(lists) && !is_listed; ++i) {
    is_listed = X509_CRL_get0_by_cert(sk_X509_CRL_value(lists, i), nullptr, certificate) == 1;
  }
  sk_X509_CRL_pop_free(lists, X509_CRL_free);
  return is_listed;
}

bool has_revoked_authority(X509_STORE_CTX* check) {
  const auto* const chain = X509_STORE_CTX_get0_chain(check);
  X509* last = nullptr;
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    last = sk_X509_value(chain, i);
    if (i > 0 && is_listed_as_revoked(check, last)) return true;
  }
  // The chain ends at the first trusted certificate, but the file may have its issuers, too.
  constexpr int kIssuersMax = 16;  // authorities may sign each other
  for (int i = 0; i < kIssuersMax && X509_self_signed(last, 0) == 0; ++i) {
    X509* issuer = nullptr;
    if (X509_STORE_CTX_get1_issuer(&issuer, check, last) != 1) break;
    last = issuer;
    X509_free(issuer);  // the store still holds it
    if (is_listed_as_revoked(check, last)) return true;
  }
  return false;
}

// As in etcd, only the extended key usages count. OpenSSL's purpose would also judge keyUsage and
// nsCertType, and refuse the certificates of Kubernetes' own recipe.
bool is_for_clients(X509_STORE_CTX* check) {
  const auto* const chain = X509_STORE_CTX_get0_chain(check);
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    const std::uint32_t usages = X509_get_extended_key_usage(sk_X509_value(chain, i));
    if ((usages & (XKU_SSL_CLIENT | XKU_ANYEKU)) == 0) return false;
  }
  return true;
}

// As in Go, only the alternative names count, and a wildcard must be a whole label.
bool is_valid_for_host(X509* certificate, const std::string& host) {
  constexpr unsigned kRules =
      X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
  constexpr int kNotAnAddress = -2;
  if (host.starts_with('.')) return false;  // OpenSSL would allow all subdomains.
  const int as_address = X509_check_ip_asc(certificate, host.c_str(), 0);
  if (as_address != kNotAnAddress) return as_address == 1;
  return X509_check_host(certificate, host.data(), host.size(), kRules, nullptr) == 1;
}

bool has_allowed_name(X509* certificate, const TlsOptions& options) {
  const std::vector<std::string>& names = options.allowed_common_names;
  if (!names.empty() && std::ranges::count(names, common_name_of(certificate)) == 0) return false;
  const auto matches = [certificate](const std::string& host) {
    return is_valid_for_host(certificate, host);
  };
  return options.allowed_hostnames.empty() ||
         std::ranges::any_of(options.allowed_hostnames, matches);
}

// X509_V_FLAG_CRL_CHECK_ALL would demand a current list of every authority, also of an offline
// root.
int verify_client(X509_STORE_CTX* check, void* options) {
  if (!verify_chain(check)) return 0;
  if (!has_allowed_name(X509_STORE_CTX_get0_cert(check),
                        *static_cast<const TlsOptions*>(options))) {
    X509_STORE_CTX_set_error(check, X509_V_ERR_HOSTNAME_MISMATCH);
    return 0;
  }
  const bool is_revoked = has_revoked_authority(check);
  if (!is_revoked && is_for_clients(check)) return 1;
  X509_STORE_CTX_set_error(check,
                           is_revoked ? X509_V_ERR_CERT_REVOKED : X509_V_ERR_INVALID_PURPOSE);
  return 0;
}

Result<void> trust_clients(SSL_CTX* context, TlsOptions& files) {
  const char* authorities = files.trusted_ca_file.c_str();
  if (SSL_CTX_load_verify_file(context, authorities) != 1) {
    return unusable("--trusted-ca-file", files.trusted_ca_file);
  }
  SSL_CTX_set_client_CA_list(context, SSL_load_client_CA_file(authorities));
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_purpose(context, X509_PURPOSE_ANY);
  SSL_CTX_set_cert_verify_callback(context, verify_client, &files);
  X509_STORE* store = SSL_CTX_get_cert_store(context);
  // As in etcd, any certificate of the file is trusted, not only a root.
  X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
  find_issuers_by_signature(store);
  if (files.client_crl_file.empty()) return {};

  X509_LOOKUP* lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
  const char* revoked = files.client_crl_file.c_str();
  if (X509_load_crl_file(lookup, revoked, X509_FILETYPE_PEM) <= 0 &&
      X509_load_crl_file(lookup, revoked, X509_FILETYPE_ASN1) <= 0) {
    return unusable("--client-crl-file", files.client_crl_file);
  }
  X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
  return {};
}

int protocol_number(TlsVersion version) {
  return version == TlsVersion::tls_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION;
}

// The context keeps a pointer to `files`.
Result<std::shared_ptr<SSL_CTX>> read_context(TlsOptions& files) {
  ERR_clear_error();
  const std::shared_ptr<SSL_CTX> owner(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  SSL_CTX* context = owner.get();
  if (context == nullptr) return unusable("--cert-file", files.cert_file);
  SSL_CTX_set_min_proto_version(context, protocol_number(files.version_min));
  SSL_CTX_set_max_proto_version(context, protocol_number(files.version_max));
  if (SSL_CTX_set_cipher_list(context, files.ciphers.c_str()) != 1)
    return unusable("--cipher-suites", files.ciphers);
  // No session is resumed, so that each connection is checked against today's files.
  SSL_CTX_set_options(context,
                      SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_alpn_select_cb(context, select_protocol, nullptr);
  // OpenSSL would ask the terminal for the password of an encrypted key.
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return -1; });

  if (SSL_CTX_use_certificate_chain_file(context, files.cert_file.c_str()) != 1) {
    return unusable("--cert-file", files.cert_file);
  }
  if (SSL_CTX_use_PrivateKey_file(context, files.key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context) != 1) {
    Error error = unusable("--key-file", files.key_file);
    error.message += "; it must hold the key of " + files.cert_file + " as PEM, without a password";
    return error;
  }
  if (!files.trusted_ca_file.empty()) {
    if (Result<void> trusted = trust_clients(context, files); !trusted) return trusted.error();
  }
  ERR_clear_error();
  return owner;
}

std::string_view missing_flag(const TlsOptions& files) {
  if (files.cert_file.empty() != files.key_file.empty()) {
    return "--cert-file and --key-file need each other";
  }
  if (files.version_min > files.version_max)
    return "--tls-min-version needs a --tls-max-version that is not lower";
  if (files.trusted_ca_file.empty()) {
    if (!files.allowed_hostnames.empty())
      return "--client-cert-allowed-hostname needs --trusted-ca-file";
    if (!files.allowed_common_names.empty())
      return "--client-cert-allowed-cn needs --trusted-ca-file";
    if (files.client_cert_auth) return "--client-cert-auth needs --trusted-ca-file";
    if (!files.client_crl_file.empty()) return "--client-crl-file needs --trusted-ca-file";
  } else if (files.cert_file.empty()) {
    return "--trusted-ca-file needs --cert-file and --key-file";
  }
  return {};
}

}  // namespace

std::string common_name_of(const X509* certificate) {
  if (certificate == nullptr) return {};
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  std::string name;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
    unsigned char* text = nullptr;
    const int size =
        ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    name = size > 0 ? std::string(text, text + size) : std::string();
    OPENSSL_free(text);
  }
  return name;
}

std::string take_tls_error() {
  const unsigned long error = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(error)) return std::generic_category().message(ERR_GET_REASON(error));
  const char* reason = ERR_reason_error_string(error);
  return reason != nullptr ? reason : "unknown error";
}

Result<TlsContext> TlsContext::load(const ServerOptions& options) {
  if (const std::string_view problem = missing_flag(options.tls); !problem.empty()) {
    return Error{ErrorCode::configuration, std::string(problem)};
  }
  TlsContext tls;
  if (options.tls.cert_file.empty()) return tls;
  tls.files_ = std::make_unique<TlsOptions>(options.tls);
  tls.log_ = options.log;
  tls.stamp_ = stamp_of(*tls.files_);
  ASSIGN_OR_RETURN(context, read_context(*tls.files_));
  tls.context_ = std::move(context);
  return tls;
}

ssl_ctx_st* TlsContext::current() {
  if (!context_) return nullptr;
  std::string stamp = stamp_of(*files_);
  if (stamp == stamp_) return context_.get();
  Result<std::shared_ptr<SSL_CTX>> context = read_context(*files_);
  // Without a free descriptor, good files fail too; the next connection tries again.
  if (!context && context.error().reason == Reason::out_of_descriptors) return context_.get();
  stamp_ = std::move(stamp);
  if (context) context_ = *context;
  if (log_) {
    log_(context ? "read the changed TLS files"
                 : "keeping the previous TLS files: " + context.error().message);
  }
  return context_.get();
}

}  // namespace paxledger::etcd
