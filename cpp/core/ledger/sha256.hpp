// SHA-256 (FIPS 180-4). Every hash starts with a domain, so that a hash of one kind of data cannot
// be used for another:
//
//   tagged(domain, parts) = SHA-256(domain 0x00 parts…)
//
// A domain includes its version ("paxledger/block/1"). Merkle trees use the domains of RFC 6962
// instead (0x00 leaf, 0x01 node), with which no text starts.
#pragma once

#include <initializer_list>
#include <string_view>

#include "base/digest.hpp"

namespace paxledger::ledger {

// SHA-256 over the concatenated parts. Thread-safe.
[[nodiscard]] Digest sha256(std::initializer_list<std::string_view> parts);

// SHA-256 over domain, a zero byte, and the parts. Precondition: the domain has no zero byte.
[[nodiscard]] Digest tagged_sha256(std::string_view domain,
                                   std::initializer_list<std::string_view> parts);

}  // namespace paxledger::ledger
