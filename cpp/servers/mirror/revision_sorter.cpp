#include "servers/mirror/revision_sorter.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "base/try.hpp"

namespace paxledger::mirror {

Result<void> RevisionSorter::add(const kv::Entry& entry) {
  invariant(!is_sealed_, "all runs but the last have the same length");
  std::string bytes;
  kv::append_entry(bytes, entry);
  run_.push_back({entry.revision.value(), entries_.size(), bytes.size()});
  RETURN_IF_ERROR(entries_.append(bytes));
  return run_.size() == run_length_ ? write_run() : Result<void>();
}

Result<void> RevisionSorter::write_run() {
  std::ranges::sort(run_);
  std::string bytes;
  for (const auto& [revision, offset, size] : run_) {
    for (const std::uint64_t number : {revision, offset, size}) append_le(bytes, number);
  }
  run_.clear();
  return places_.append(bytes);
}

Result<RevisionSorter::Place> RevisionSorter::place_at(std::uint64_t index) const {
  ASSIGN_OR_RETURN(bytes, places_.read(index * sizeof(Place), sizeof(Place)));
  ByteReader in(bytes);
  return Place{in.number<std::uint64_t>(), in.number<std::uint64_t>(), in.number<std::uint64_t>()};
}

Result<void> RevisionSorter::visit(const Visitor& each) {
  if (!std::exchange(is_sealed_, true) && !run_.empty()) RETURN_IF_ERROR(write_run());
  const std::uint64_t count = places_.size() / sizeof(Place);
  std::map<Place, std::uint64_t> heads;  // the next place of each run, with its index
  for (std::uint64_t index = 0; index < count; index += run_length_) {
    ASSIGN_OR_RETURN(place, place_at(index));
    heads.emplace(place, index);
  }
  while (!heads.empty()) {
    const auto lowest = heads.extract(heads.begin());
    ASSIGN_OR_RETURN(bytes, entries_.read(lowest.key().offset, lowest.key().size));
    ByteReader in(bytes);
    RETURN_IF_ERROR(each(kv::read_entry(in)));
    const std::uint64_t next = lowest.mapped() + 1;
    if (next == count || next % run_length_ == 0) continue;
    ASSIGN_OR_RETURN(place, place_at(next));
    invariant(lowest.key() < place, "each run is sorted");
    heads.emplace(place, next);
  }
  return {};
}

}  // namespace paxledger::mirror
