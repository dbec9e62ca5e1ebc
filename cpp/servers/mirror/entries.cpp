#include "servers/mirror/entries.hpp"

#include "core/kv/leases/leases.hpp"
#include "core/kv/tree/tree.hpp"

namespace paxledger::mirror {

kv::Entry entry_of(const etcd::Event& event) {
  const kv::Entry entry = etcd::as_entry(event.kv);
  if (event.type != etcd::Event::EventType::delete_) return entry;
  return {.key = entry.key, .revision = entry.revision};
}

std::uint64_t memory_in_node(const kv::Entry& entry) {
  if (entry.version == 0) return 0;
  const std::uint64_t lease_bytes = kv::Leases::kBytesEach + entry.key.size();
  return kv::Tree::memory_of(entry) + (entry.lease == kNoLease ? 0 : lease_bytes);
}

}  // namespace paxledger::mirror
