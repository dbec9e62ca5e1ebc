// The receipt (receipt.hpp) of a transaction has version 3 if one of its writes is an increment,
// because readers of version 2 take that step for damage.
#pragma once

#include <string_view>

namespace paxledger::client {

inline constexpr std::string_view kIncrementReceiptMagic = "paxledger/receipt/3\n";

}  // namespace paxledger::client
