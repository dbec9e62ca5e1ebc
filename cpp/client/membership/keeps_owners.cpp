#include "client/membership/keeps_owners.hpp"

#include "base/byte_reader.hpp"
#include "core/kv/state_keys.hpp"

namespace paxledger::membership {

Result<bool> keeps_owners(client::Client& client) {
  const client::Outcome version = client.get(kv::kVersionKey).get();
  if (version.code == ErrorCode::not_found) return false;
  if (!version.ok()) return version.error();
  return ByteReader(version.value.view()).id<Version>() >= kv::RecordOwner::need().version;
}

}  // namespace paxledger::membership
