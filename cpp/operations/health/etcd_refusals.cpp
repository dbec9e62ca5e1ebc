#include "operations/health/etcd_refusals.hpp"

#include <algorithm>
#include <iterator>

#include "base/os/text_file.hpp"
#include "operations/health/page_request.hpp"

namespace paxledger::health {

void add_users_refused_by_fronts(const config::Configuration& configuration,
                                 std::vector<NodeReport>& nodes) {
  const config::EtcdSettings& etcd = configuration.etcd;
  if (!etcd.cert_file.empty()) return;
  for (NodeReport& node : nodes) {
    const auto front = etcd.addresses.find(NodeId(node.node));
    if (node.etcd_front != "running" || front == etcd.addresses.end()) continue;
    if (!front->second.is_loopback()) continue;
    const Result<std::string> page = fetch_page(front->second, "/refused-users");
    if (page) std::ranges::copy(os::text_lines(*page), std::back_inserter(node.refused_users));
  }
}

}  // namespace paxledger::health
