#include "etcd/tls/chain.hpp"

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <memory>

#include "base/result.hpp"

namespace paxledger::etcd {
namespace {

using Certificate = std::unique_ptr<X509, decltype(&X509_free)>;

bool is_signed_by(X509* certificate, const X509* issuer) {
  ERR_set_mark();  // A wrong signature is an answer here, and must not look like an error of TLS.
  const bool is_signed = X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
  ERR_pop_to_mark();
  return is_signed;
}

int has_issued(X509_STORE_CTX* /*check*/, X509* certificate, X509* issuer) {
  // A later check names a wrong key usage better than a missing issuer would.
  const int verdict = X509_check_issued(issuer, certificate);
  if (verdict != X509_V_OK && verdict != X509_V_ERR_KEYUSAGE_NO_CERTSIGN) return 0;
  const bool names_key = X509_get0_authority_key_id(certificate) != nullptr;
  return names_key || is_signed_by(certificate, issuer) ? 1 : 0;
}

// Returns an equal certificate, which counts as self-signed only if it is. OpenSSL decides that
// once, when it first reads the extensions, so the copy has no issuer at that moment.
Certificate unmistakable_copy(X509* certificate) {
  Certificate copy(X509_dup(certificate), X509_free);
  invariant(copy != nullptr, "there is memory");
  if (X509_self_signed(certificate, 0) != 1 || is_signed_by(certificate, certificate)) return copy;
  const std::unique_ptr<X509_NAME, decltype(&X509_NAME_free)> nobody(X509_NAME_new(),
                                                                     X509_NAME_free);
  X509_set_issuer_name(copy.get(), nobody.get());
  X509_get_extension_flags(copy.get());
  X509_set_issuer_name(copy.get(), X509_get_issuer_name(certificate));
  return copy;
}

}  // namespace

void find_issuers_by_signature(X509_STORE* store) {
  X509_STORE_set_check_issued(store, has_issued);
}

bool verify_chain(X509_STORE_CTX* check) {
  if (X509_verify_cert(check) == 1) return true;
  const int verdict = X509_STORE_CTX_get_error(check);
  if (verdict != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT &&
      verdict != X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN) {
    return false;
  }

  X509* const sent_leaf = X509_STORE_CTX_get0_cert(check);
  STACK_OF(X509)* const sent = X509_STORE_CTX_get0_untrusted(check);
  const Certificate leaf = unmistakable_copy(sent_leaf);
  STACK_OF(X509)* const copies = sk_X509_new_null();
  for (int i = 0; i < sk_X509_num(sent); ++i) {
    X509* const each = sk_X509_value(sent, i);
    invariant(sk_X509_push(copies, unmistakable_copy(each).release()) > 0, "there is memory");
  }
  X509_STORE_CTX_set0_verified_chain(check, nullptr);
  X509_STORE_CTX_set_error(check, X509_V_OK);
  X509_STORE_CTX_set_cert(check, leaf.get());
  X509_STORE_CTX_set0_untrusted(check, copies);
  const bool is_trusted = X509_verify_cert(check) == 1;
  // The chain that was found has its own references to the copies.
  X509_STORE_CTX_set_cert(check, sent_leaf);
  X509_STORE_CTX_set0_untrusted(check, sent);
  sk_X509_pop_free(copies, X509_free);
  return is_trusted;
}

}  // namespace paxledger::etcd
