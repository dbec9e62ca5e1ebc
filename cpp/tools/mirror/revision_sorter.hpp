// Sorts entries by their revisions, on disk. etcd lists by keys, but a ledger grows by revisions.
//
// The entries go to one file as they come. Their places are sorted in runs, which go to a second
// file and are merged at the end.
#pragma once

#include <functional>
#include <vector>

#include "core/kv/entry.hpp"
#include "tools/mirror/scratch_file.hpp"

namespace paxledger::mirror {

// Errors of all functions: io.
class RevisionSorter {
 public:
  explicit RevisionSorter(std::size_t run_length = 16'384) : run_length_(run_length) {}

  Result<void> add(const kv::Entry& entry);
  // Entries of one revision keep their order. Call it once, at the end.
  Result<void> visit(const std::function<Result<void>(const kv::Entry&)>& each);

 private:
  struct Place {
    std::uint64_t revision = 0;
    std::uint64_t offset = 0;
    std::uint64_t size = 0;

    auto operator<=>(const Place&) const = default;
  };

  Result<void> write_run();
  [[nodiscard]] Result<Place> place_at(std::uint64_t index) const;

  std::size_t run_length_;
  std::vector<Place> run_;
  ScratchFile entries_;
  ScratchFile places_;
};

}  // namespace paxledger::mirror
