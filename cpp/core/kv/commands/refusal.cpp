#include "core/kv/commands/refusal.hpp"

#include "base/byte_reader.hpp"

namespace paxledger::kv {

std::string Refusal::encode() const {
  std::string bytes{'\0', static_cast<char>(reason)};
  append_le(bytes, lease.value());
  return bytes.append(key);
}

std::optional<Refusal> Refusal::parse(std::string_view bytes) {
  if (!bytes.starts_with('\0')) return std::nullopt;
  ByteReader in(bytes.substr(1));
  return Refusal{static_cast<Reason>(in.number<std::uint8_t>()), in.id<LeaseId>(), in.rest()};
}

Error Refusal::error() const {
  const std::string name = "lease " + std::to_string(lease.value());
  switch (reason) {
    case Reason::key_written_twice:
      return {ErrorCode::bad_request,
              "the transaction writes the key \"" + printable(key) + "\" twice", reason};
    case Reason::too_many_keys_read:
      return {ErrorCode::too_large, "the transaction reads more than 100000 keys", reason};
    case Reason::too_many_bytes_read:
      return {ErrorCode::too_large, "the transaction reads more than 4 MiB", reason};
    case Reason::block_read_too_much:
      return {ErrorCode::too_large,
              "earlier transactions of its block have read too much; try again", reason};
    case Reason::unknown_lease:
      return {ErrorCode::not_found, name + " does not exist; it may have expired or been revoked",
              reason};
    case Reason::lease_of_another_user:
      return {ErrorCode::unauthorized, name + " belongs to another user", reason};
    case Reason::lease_of_one_key:
      return {ErrorCode::bad_request, name + " is the time to live of one key, and takes no puts",
              reason};
    case Reason::too_many_keys_of_lease:
      return {ErrorCode::too_large, name + " would have more than 16384 keys", reason};
    case Reason::too_many_leases:
      return {
          ErrorCode::too_large,
          "the cluster would have more than 1000000 leases; each key with a time to live has one",
          reason};
    case Reason::ranges_too_deep:
      return {ErrorCode::too_large,
              "the transaction has too many ranges among long, similar keys; split it", reason};
    case Reason::not_a_number:
      return {ErrorCode::bad_request,
              "the value of \"" + printable(key) + "\" is not a 64-bit integer such as 42 or -7",
              reason};
    case Reason::number_out_of_range:
      return {ErrorCode::bad_request,
              "the sum for \"" + printable(key) + "\" is out of the range of a 64-bit integer",
              reason};
    case Reason::no_group:
      return {ErrorCode::not_found,
              "the group \"" + printable(key) + "\" does not exist, or was deleted", reason};
    case Reason::too_many_groups:
      return {ErrorCode::too_large,
              "a topic that keeps messages until they are acknowledged may have 100 groups",
              reason};
    case Reason::too_many_groups_to_purge:
      return {ErrorCode::too_large,
              "a topic with more than 1000 groups cannot be purged; delete groups, or the topic",
              reason};
    case Reason::invalid_cursor:
      return {ErrorCode::bad_request,
              "invalid value of \"" + printable(key) + "\"; delete it to start the group again",
              reason};
    case Reason::invalid_retention:
      return {ErrorCode::bad_request, "invalid retention of the topic; set it again", reason};
    case Reason::lease_has_other_keys:
      return {ErrorCode::bad_request, name + " has keys that are not messages of this group",
              reason};
    case Reason::fronts_changed:
      return {ErrorCode::compare_failed, "the users, roles or alarms of etcd have changed", reason};
    case Reason::front_locked:
      return {
          ErrorCode::unauthorized,
          "this etcd front is locked: its user is new, and the accounts of another user protect "
          "its keys. An administrator must run `paxledger user accounts`",
          reason};
    case Reason::mirrored:
      return {ErrorCode::unauthorized,
              "this cluster is a mirror of the etcd at " + printable(key, key.size()) +
                  ". Write there, or use --into-etcd for an undo",
              reason};
    case Reason::message_not_held:
      return {ErrorCode::compare_failed,
              "message " + std::string(key) + " is no longer this member's", reason};
    case Reason::upload_lost:
      return {ErrorCode::not_found,
              "a part of the large message has expired before its end arrived; publish it again",
              reason};
    case Reason::out_of_order:
      return {ErrorCode::compare_failed, "the messages before these were not published", reason};
    case Reason::client_too_old:
      return {ErrorCode::bad_request,
              "the topics of this cluster have a newer form; upgrade this client", reason};
    default:
      return {ErrorCode::bad_request, "the command was refused", reason};
  }
}

}  // namespace paxledger::kv
