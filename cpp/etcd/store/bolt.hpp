// The file format of bbolt, in which etcd keeps its data: a B+ tree of buckets, each a B+ tree of
// rows. Numbers are little-endian.
//
//   file   := page* [ SHA-256 of those ]               only a snapshot has the digest
//   page   := id:u64 kind:u16 count:u16 further_pages:u32 ( meta | { branch }* | { leaf }* )
//   meta   := magic:u32 2:u32 page_bytes:u32 0:u32 bucket free_list:u64 pages:u64 transaction:u64
//             FNV-1a:u64                               in pages 0 and 1; the later one counts
//   branch := offset:u32 key_bytes:u32 page:u64        the offset counts from this element
//   leaf   := is_bucket:u32 offset:u32 key_bytes:u32 value_bytes:u32
//   bucket := root_page:u64 sequence:u64 [ page ]      a page follows if the root is 0
#pragma once

#include <openssl/evp.h>

#include <cstdint>
#include <memory>
#include <string_view>

#include "base/digest.hpp"
#include "base/invariant.hpp"

namespace paxledger::etcd::bolt {

inline constexpr std::uint32_t kMagic = 0xED0CDAED;
inline constexpr std::uint32_t kVersion = 2;
inline constexpr std::size_t kHeadBytes = 16;  // of a page, an element and a bucket
inline constexpr std::size_t kSummedBytes = 56;
inline constexpr std::uint16_t kBranch = 1;
inline constexpr std::uint16_t kLeaf = 2;
inline constexpr std::uint16_t kMeta = 4;

// A place in both meta pages that bbolt ignores, and clears when it writes one. So what a writer
// leaves there is gone once etcd has used the file.
inline constexpr std::size_t kRemarkAt = 128;
inline constexpr std::size_t kRemarkBytes = 64;

[[nodiscard]] constexpr std::uint64_t checksum_of(std::string_view meta) {
  std::uint64_t sum = 0xcbf29ce484222325;
  for (const char byte : meta.substr(0, kSummedBytes)) {
    sum = (sum ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
  }
  return sum;
}

class FileDigest {
 public:
  FileDigest() {
    invariant(context_ && EVP_DigestInit(context_.get(), EVP_sha256()) == 1, "there is memory");
  }
  void add(std::string_view bytes) { EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()); }
  [[nodiscard]] Digest finish() {
    Digest digest;
    EVP_DigestFinal(context_.get(), digest.bytes.data(), nullptr);
    return digest;
  }

 private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_{EVP_MD_CTX_new(),
                                                                   EVP_MD_CTX_free};
};

}  // namespace paxledger::etcd::bolt
