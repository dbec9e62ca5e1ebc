#include "core/ledger/sha256.hpp"

// OpenSSL 3 prefers its EVP calls, which allocate memory for each hash. Most inputs here are short.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>

namespace paxledger::ledger {
namespace {

Digest finish(SHA256_CTX& context, std::initializer_list<std::string_view> parts) {
  for (const std::string_view part : parts) SHA256_Update(&context, part.data(), part.size());
  Digest digest;
  SHA256_Final(digest.bytes.data(), &context);
  return digest;
}

}  // namespace

// Neither function is inlined, so that a profile can tell hashing from its callers.
[[gnu::noinline]] Digest sha256(std::initializer_list<std::string_view> parts) {
  SHA256_CTX context;
  SHA256_Init(&context);
  return finish(context, parts);
}

[[gnu::noinline]] Digest tagged_sha256(std::string_view domain,
                                       std::initializer_list<std::string_view> parts) {
  SHA256_CTX context;
  SHA256_Init(&context);
  SHA256_Update(&context, domain.data(), domain.size());
  SHA256_Update(&context, "", 1);
  return finish(context, parts);
}

}  // namespace paxledger::ledger
