// Verifies the certificates that etcd and its clients accept, and OpenSSL alone would not.
//
// Some recipes give an authority and its certificates the same subject, and Go then leaves out the
// identifier of the authority's key. OpenSSL builds a chain from names and these identifiers, so it
// takes such a certificate for self-signed. Go builds a chain from signatures. These functions
// change only how the chain is found: OpenSSL still makes each of its checks on that chain.
#pragma once

#include <openssl/x509.h>

namespace paxledger::etcd {

// Lets the signature decide between authorities of the same name.
void find_issuers_by_signature(X509_STORE* store);

// Replaces X509_verify_cert(). Returns whether the certificate is trusted.
[[nodiscard]] bool verify_chain(X509_STORE_CTX* check);

}  // namespace paxledger::etcd
