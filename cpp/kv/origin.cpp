#include "kv/origin.hpp"

#include "base/byte_reader.hpp"

namespace paxledger::kv {

IdBase IdBase::of(const Tree& tree) {
  ByteReader in(tree.find(kIdBaseKey).value_or(Entry()).value);
  return {in.number<std::uint64_t>(), in.id<LeaseId>()};
}

void IdBase::save(Tree& tree) const {
  std::string value;
  append_le(value, base);
  append_le(value, last_lease.value());
  tree.put({kIdBaseKey, value});
}

}  // namespace paxledger::kv
