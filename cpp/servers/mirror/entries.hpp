// The changes of etcd as entries of a mirror. An entry with the version 0 deletes its key.
#pragma once

#include <cstdint>

#include "etcd/client/client.hpp"

namespace paxledger::mirror {

// The entry points into the event.
[[nodiscard]] kv::Entry entry_of(const etcd::Event& event);

// Returns the bytes that the entry counts against a node's data limit, with its lease.
[[nodiscard]] std::uint64_t memory_in_node(const kv::Entry& entry);

}  // namespace paxledger::mirror
