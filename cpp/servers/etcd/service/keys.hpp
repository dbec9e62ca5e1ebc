// Keys, ranges and entries in etcd's form and in Paxledger's.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/result.hpp"
#include "core/kv/entry.hpp"
#include "core/kv/key_range.hpp"
#include "etcd/api/messages.hpp"

namespace paxledger::etcd {

// Refuses a key that is empty, too long, or reserved for the system.
[[nodiscard]] Result<void> check_keys(std::string_view key, std::string_view range_end);
// Converts etcd's form of a key or a range. The result points into the arguments.
[[nodiscard]] kv::Keys keys_of(std::string_view key, std::string_view range_end);

[[nodiscard]] KeyValue key_value_of(const kv::Entry& entry);
// Estimates the memory of an entry in a reply.
[[nodiscard]] inline std::size_t bytes_of(const KeyValue& entry) {
  return 2 * sizeof(KeyValue) + entry.key.size() + entry.value.size();
}

// Lease ids keep their bits, so a negative one is a large one.
template <class Id>
[[nodiscard]] std::int64_t signed_of(Id id) {
  return static_cast<std::int64_t>(id.value());
}
[[nodiscard]] inline LeaseId lease_of(std::int64_t id) {
  return LeaseId(static_cast<std::uint64_t>(id));
}
// Precondition: it is not negative.
[[nodiscard]] inline Revision revision_of(std::int64_t revision) {
  return Revision(static_cast<std::uint64_t>(revision));
}

}  // namespace paxledger::etcd
