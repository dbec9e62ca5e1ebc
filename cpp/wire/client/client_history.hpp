// The fields of the requests and replies for the past and for watches
// (docs/reference/client-protocol.md).
#pragma once

#include <optional>

#include "kv/changes/change_page.hpp"
#include "kv/changes/past.hpp"
#include "wire/pack.hpp"
#include "wire/unpack.hpp"

namespace paxledger::wire {

// An array of no or one number.
void put_optional(Packer& out, std::optional<std::uint64_t> number);
[[nodiscard]] std::optional<std::uint64_t> get_optional(Unpacker& in);

inline constexpr std::size_t kPastQueryFields = 7;
void put(Packer& out, const kv::PastQuery& query);
[[nodiscard]] kv::PastQuery get_past_query(Unpacker& in);

inline constexpr std::size_t kPastPageFields = 2;
void put(Packer& out, const kv::PastPage& page);
[[nodiscard]] kv::PastPage get_past_page(Unpacker& in);

inline constexpr std::size_t kChangeQueryFields = 4;
void put(Packer& out, const kv::ChangeQuery& query);
[[nodiscard]] kv::ChangeQuery get_change_query(Unpacker& in);

inline constexpr std::size_t kChangePageFields = 2;
void put(Packer& out, const kv::ChangePage& page);
[[nodiscard]] kv::ChangePage get_change_page(Unpacker& in);

}  // namespace paxledger::wire
