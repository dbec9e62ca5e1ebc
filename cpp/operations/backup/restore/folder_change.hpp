// Changes of a cluster's folder that can be taken back.
#pragma once

#include <filesystem>
#include <functional>
#include <set>
#include <string_view>
#include <vector>

#include "base/result.hpp"

namespace paxledger::backup {

// Each step is durable when it returns. Errors: io.
//
// Invariant: what was moved is the only copy of old data, so no step removes or replaces it.
class FolderChange {
 public:
  FolderChange() = default;
  FolderChange(const FolderChange&) = delete;
  FolderChange& operator=(const FolderChange&) = delete;

  [[nodiscard]] Result<void> make_folder(const std::filesystem::path& folder);
  // Creates or replaces a small file.
  [[nodiscard]] Result<void> write(const std::filesystem::path& file, std::string_view text);
  // copy() and move() do nothing if `from` does not exist.
  [[nodiscard]] Result<void> copy(const std::filesystem::path& from,
                                  const std::filesystem::path& to);
  [[nodiscard]] Result<void> move(const std::filesystem::path& from,
                                  const std::filesystem::path& to);
  // Another process will create files at or below `root`; undo() removes these.
  void watch(const std::filesystem::path& root);

  // Takes back all steps, the last one first. Stops at the first error.
  [[nodiscard]] Result<void> undo();

 private:
  [[nodiscard]] bool touches_moved(const std::filesystem::path& name) const;
  [[nodiscard]] Result<void> remove_entry(const std::filesystem::path& name) const;

  std::vector<std::function<Result<void>()>> undo_;
  std::set<std::filesystem::path> moved_;  // the present names of what was moved
};

}  // namespace paxledger::backup
