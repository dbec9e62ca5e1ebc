// Tells the user of the disks that a running deletion will erase, and offers to keep them.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "tools/cli/kube/kube_commands.hpp"
#include "tools/kube/plans/disks.hpp"

namespace paxledger::cli {

// All that it says goes to standard error at once, also with JSON output.
class DiskRescue {
 public:
  enum class Consent : std::uint8_t { ask, given, only_tell };

  explicit DiskRescue(Consent consent) : consent_(consent) {}

  // Deals with the disks that have come into danger since the last call. If they cannot be kept, it
  // says what to do by hand. Errors: those of the search.
  Result<void> run(kube::Store& store, const kube::Request& request);

  [[nodiscard]] const Json& json() const { return json_; }
  // Returns a sentence for the last line, such as " 1 disk is NOT safe.", or an empty text.
  [[nodiscard]] std::string reminder(const kube::Plan& plan) const;

 private:
  [[nodiscard]] bool agrees(std::size_t count) const;
  void report(const kube::Request& request, const std::vector<kube::Disk>& disks);

  Consent consent_;
  std::set<std::string> seen_;
  std::size_t kept_ = 0;
  std::size_t unsafe_ = 0;
  Json json_ = Json::array();
};

}  // namespace paxledger::cli
