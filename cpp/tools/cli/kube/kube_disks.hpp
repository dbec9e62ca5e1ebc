// Tells the user of the disks that a running deletion will erase, and offers to keep them.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/kube/kube_commands.hpp"
#include "undo/requests.hpp"

namespace paxledger::cli {

// All that it says goes to standard error at once, also with JSON output.
class DiskRescue {
 public:
  enum class Consent : std::uint8_t { ask, given, only_tell };

  explicit DiskRescue(Consent consent) : consent_(consent) {}

  // Returns the dialog of the command line, with the questions about disks. If disks cannot be
  // kept, it says what to do by hand. It must not outlive this object.
  [[nodiscard]] undo::Dialog dialog();

  [[nodiscard]] const Json& json() const { return json_; }
  // Returns a sentence for the last line, such as " 1 disk is NOT safe.", or an empty text.
  [[nodiscard]] std::string reminder(const kube::Plan& plan) const;

 private:
  [[nodiscard]] undo::Dialog::Answer ask(const std::vector<kube::Disk>& own,
                                         const std::vector<kube::Disk>& others) const;
  [[nodiscard]] bool agrees(std::size_t count) const;
  void report(const kube::Request& request, const std::vector<kube::Disk>& disks);

  Consent consent_;
  std::size_t kept_ = 0;
  std::size_t unsafe_ = 0;
  Json json_ = Json::array();
};

}  // namespace paxledger::cli
