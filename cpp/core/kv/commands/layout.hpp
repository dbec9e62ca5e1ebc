// The bytes of a command. Only its operation knows what the fields mean.
//
//   command := format:u8 kind:u8 key_length:u16 value_length:u32
//              session:u64 sequence:u64 acknowledged:u64 argument:u64
//              key:bytes[key_length] value:bytes[value_length] [ via ]
//   format  := 2; or 3 with `via`
//   via     := generation:u64 client:bytes            core/kv/commands/fronts.hpp
//   kind    := a CommandKind; 128 is added for a receipt
//
// All integers are little-endian.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/result.hpp"

namespace paxledger::kv {

inline constexpr std::size_t kKeyBytesMax = 4096;
inline constexpr std::size_t kValueBytesMax = std::size_t{2} << 20;
inline constexpr std::size_t kCommandHeaderBytes = 40;
inline constexpr std::size_t kViaBytesMin = 8;
inline constexpr std::size_t kViaBytesMax = kViaBytesMin + 128;

// Never reuse a number.
enum class CommandKind : std::uint8_t {
  open_session = 1,
  close_session = 2,
  put = 3,
  remove = 4,
  read = 5,
  compare_and_put = 6,
  change_members = 7,
  begin_checkpoint = 8,
  checkpoint = 9,
  raise_revision = 10,
  raise_version = 11,
  transaction = 12,
  grant_lease = 13,
  renew_leases = 14,
  revoke_lease = 15,
  expire_leases = 16,
  compact = 17,
  raise_ids = 18,
  limit_results = 19,
  increment = 20,
  prune = 21,
  publish = 22,
  take_keys = 23,
  settle = 24,
  edit_topic = 25,
  tend_topic = 26,
  configure_fronts = 27,
  adopt_keys = 28,
  adopt_leases = 29,
  register_front = 30,
  record_owner = 31,
  move_leases = 32,
  follow_etcd = 33,
  mirror_revision = 34,
  report_progress = 35,
  report_comparison = 36,
  promote_mirror = 37,
  append = 38,
  take = 39,
  carry = 40,
  drop_finished = 41,
  convert_topic = 42,
  restore_messages = 43,
  limit_failures = 44,
};

// Does not own its bytes.
struct Layout {
  CommandKind kind = CommandKind::put;
  SessionId session;
  Sequence sequence;
  Sequence acknowledged;
  std::uint64_t argument = 0;
  std::string_view key;
  std::string_view value;
  bool receipt = false;
  std::string_view via;
};

[[nodiscard]] std::string encode_layout(const Layout& layout);
// Checks only the lengths. Errors: bad_request, too_large.
[[nodiscard]] Result<Layout> read_layout(std::string_view bytes);
// Looks only at the format of an encoded command.
[[nodiscard]] bool has_via(std::string_view command);
// Overwrites these fields of an encoded command.
void set_session(std::string& command, SessionId session, Sequence sequence, Sequence acknowledged);
void set_argument(std::string& command, std::uint64_t argument);

}  // namespace paxledger::kv
