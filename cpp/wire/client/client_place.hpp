// A place in the history, in requests and replies: an array of a revision and a key, or of nothing.
#pragma once

#include "kv/changes/past.hpp"
#include "wire/pack.hpp"
#include "wire/unpack.hpp"

namespace paxledger::wire {

// For pack().
inline auto packed(std::optional<kv::PastPlace> wanted) {
  return [place = std::move(wanted)](auto& out) {
    place ? pack_array(out, place->revision, place->key) : out.array(0);
  };
}

inline std::optional<kv::PastPlace> get_place(Unpacker& in) {
  const std::size_t fields = in.array(2);
  if (fields == 1) in.fail("a revision and a key, or nothing");
  if (fields < 2) return std::nullopt;
  return kv::PastPlace{in.position<Revision>(), std::string(in.bytes_view())};
}

}  // namespace paxledger::wire
