#include "paxledger/connection.hpp"

#include <algorithm>
#include <filesystem>
#include <string_view>

#include "base/text.hpp"
#include "base/try.hpp"
#include "client/membership/client_options.hpp"
#include "core/ledger/block.hpp"
#include "network/config/configuration.hpp"

namespace paxledger {
namespace {

bool names_a_file(const std::string& address) {
  if (address.find("://") != std::string::npos) return false;
  std::error_code ignored;
  return address.find('/') != std::string::npos || address.ends_with(".yaml") ||
         address.ends_with(".yml") || address.ends_with(".credentials") ||
         (address.find(':') == std::string::npos && std::filesystem::exists(address, ignored));
}

Result<client::Options> connection_of_file(const std::string& file,
                                           std::vector<std::uint32_t>& nodes) {
  ASSIGN_OR_RETURN(configuration, config::read_configuration(file));
  for (const auto& node : configuration.nodes) nodes.push_back(node.id.value());
  return membership::client_options(configuration);
}

std::string endpoint_of(std::string_view typed) {
  const std::string address(trimmed(typed));
  return address.find("://") == std::string::npos ? "tcp://" + address : address;
}

client::Options connection_of_nodes(const std::vector<std::string>& addresses) {
  client::Options options;
  for (const std::string& list : addresses) {
    for (std::size_t begin = 0; begin <= list.size();) {
      const std::size_t end = std::min(list.find(',', begin), list.size());
      options.endpoints.push_back(endpoint_of(list.substr(begin, end - begin)));
      begin = end + 1;
    }
  }
  return options;
}

}  // namespace

Result<client::Options> connection_to(const std::vector<std::string>& addresses,
                                      const std::string& cluster,
                                      std::vector<std::uint32_t>& nodes) {
  if (!cluster.empty() && !config::is_plain_name(cluster)) {
    return Error{ErrorCode::bad_request, "invalid cluster name: '" + printable(cluster) +
                                             "'; use up to 64 letters, digits, '-._'"};
  }
  const bool is_one = addresses.size() == 1;
  const bool is_file = is_one && names_a_file(addresses.front());
  if (is_one && !is_file && addresses.front().find(':') == std::string::npos) {
    return Error{ErrorCode::bad_request,
                 "'" + printable(addresses.front()) +
                     "' is neither a file nor an address like 127.0.0.1:7101"};
  }
  auto options = is_file ? connection_of_file(addresses.front(), nodes)
                         : Result<client::Options>(connection_of_nodes(addresses));
  for (std::uint32_t i = 0; !is_file && i < options->endpoints.size(); ++i) nodes.push_back(i);
  if (options && !cluster.empty()) {
    options->cluster = ledger::cluster_id(cluster);
    options->cluster_name = cluster;
  }
  return options;
}

}  // namespace paxledger
