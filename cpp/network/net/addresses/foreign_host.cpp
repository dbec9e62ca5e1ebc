#include "network/net/addresses/foreign_host.hpp"

#include <string>

#include "network/net/addresses/address.hpp"

namespace paxledger::net {

bool is_foreign_host(std::string_view authority, std::string_view own_host) {
  if (authority.empty()) return false;  // no browser leaves it out
  const Result<Address> address = parse_address(authority, 80);
  if (!address) return true;
  const std::string& host = address->host;
  return address->is_name() && host != "localhost" && !host.ends_with(".localhost") &&
         host != own_host;
}

}  // namespace paxledger::net
