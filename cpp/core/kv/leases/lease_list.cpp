#include "core/kv/leases/lease_list.hpp"

#include "base/byte_reader.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::kv {

LeasePage list_leases(const Tree& tree, const Leases& leases, const LeaseQuery& query,
                      std::uint64_t& work) {
  constexpr std::size_t kBytesMax = std::size_t{1} << 20;
  LeasePage page;
  std::size_t bytes = 0;
  const KeyRange records{numbered_key(kLeasePrefix, query.first.value()),
                         KeyRange::of_prefix(kLeasePrefix).to};
  for (auto cursor = tree.walk(records); const auto entry = cursor.next();) {
    const LeaseId id(number_of(entry->key));
    if (page.leases.size() >= query.count_max || bytes >= kBytesMax || work >= kLeaseKeysMax) {
      page.next = id;
      break;
    }
    Lease lease = Leases::find(tree, id).value_or(Lease());
    const auto keys = leases.keys_of(tree, id);
    LeaseInfo& info = page.leases.emplace_back(LeaseInfo{
        id, lease.ttl_ms, lease.deadline, 0, std::move(lease.owner), std::uint32_t(keys.size())});
    for (const std::string_view key : keys) {
      if (key < query.keys_from) continue;
      if (info.keys.size() >= query.keys_max || bytes >= 2 * kBytesMax) break;
      bytes += info.keys.emplace_back(key).size();
    }
    work += 1 + leases.key_bound(id);
  }
  return page;
}

std::string encode_lease_page(const LeasePage& page) {
  std::string bytes;
  append_le(bytes, page.next.value());
  for (const LeaseInfo& lease : page.leases) {
    for (const auto each :
         {lease.id.value(), lease.ttl_ms, lease.deadline.value(), lease.left_ms}) {
      append_le(bytes, each);
    }
    append_sized(bytes, lease.owner);
    append_le(bytes, lease.key_count);
    std::string keys;
    for (const std::string& key : lease.keys) append_sized(keys, key);
    append_sized(bytes, keys);
  }
  return bytes;
}

Result<LeasePage> decode_lease_page(std::string_view bytes) {
  ByteReader in(bytes);
  LeasePage page{.next = in.id<LeaseId>()};
  while (!in.empty()) {
    LeaseInfo& lease = page.leases.emplace_back(
        LeaseInfo{in.id<LeaseId>(), in.number<std::uint64_t>(), in.id<ClusterTime>(),
                  in.number<std::uint64_t>(), std::string(in.sized()), in.number<std::uint32_t>()});
    for (ByteReader keys(in.sized()); !keys.empty();) lease.keys.emplace_back(keys.sized());
  }
  if (in.failed()) return Error{ErrorCode::bad_request, "the node gave a malformed list of leases"};
  return page;
}

}  // namespace paxledger::kv
