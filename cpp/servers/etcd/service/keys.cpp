#include "servers/etcd/service/keys.hpp"

#include <string>

#include "core/kv/commands/layout.hpp"
#include "core/kv/user.hpp"
#include "servers/etcd/service/errors.hpp"

namespace paxledger::etcd {

Result<void> check_keys(std::string_view key, std::string_view range_end) {
  if (key.empty()) return refuse(Refusal::empty_key);
  // The range after a key begins with that key and a zero byte.
  const std::size_t bytes = std::max(key.size(), range_end.size());
  if (bytes > kv::kKeyBytesMax + (range_end.empty() ? 0 : 1)) {
    return Error{ErrorCode::too_large,
                 "invalid key: " + std::to_string(bytes) + " bytes; at most 4096 are allowed"};
  }
  if (kv::is_system_key(key)) {
    return Error{ErrorCode::bad_request, "keys that begin with \\xffpaxledger/ are reserved"};
  }
  return {};
}

kv::Keys keys_of(std::string_view key, std::string_view range_end) {
  if (range_end.empty()) return {key, std::nullopt};
  return {key, range_end == std::string_view("\0", 1) ? std::string_view() : range_end};
}

KeyValue key_value_of(const kv::Entry& entry) {
  return {std::string(entry.key),    signed_of(entry.created),
          signed_of(entry.revision), static_cast<std::int64_t>(entry.version),
          std::string(entry.value),  signed_of(entry.lease)};
}

}  // namespace paxledger::etcd
