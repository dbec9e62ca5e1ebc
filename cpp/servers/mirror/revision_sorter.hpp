// Sorts entries by their revisions, on disk. etcd lists by keys, but a ledger grows by revisions.
//
// The entries go to one file as they come. Their places are sorted in runs, which go to a second
// file and are merged at the end.
#pragma once

#include <functional>
#include <vector>

#include "core/kv/entry.hpp"
#include "servers/mirror/temporary_copy.hpp"

namespace paxledger::mirror {

// Errors of all functions: io.
class RevisionSorter {
 public:
  using Visitor = std::function<Result<void>(const kv::Entry&)>;

  explicit RevisionSorter(config::DiskReserve reserve, std::size_t run_length = 16'384)
      : run_length_(run_length), entries_(reserve), places_(reserve) {}

  // Precondition: visit() was not called.
  Result<void> add(const kv::Entry& entry);
  [[nodiscard]] std::uint64_t bytes() const { return entries_.size(); }
  // Entries of one revision keep their order.
  Result<void> visit(const Visitor& each);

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
  bool is_sealed_ = false;  // The last run is written, which may be short.
  TemporaryCopy entries_;
  TemporaryCopy places_;
};

}  // namespace paxledger::mirror
