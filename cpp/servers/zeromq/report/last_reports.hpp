// Carries the last report of a front to the command that ends it (docs/decisions/0152).
//
// <data_dir>/zeromq.last-reports := ( report as JSON  LF )*
//
// The command makes the file before its signal, and removes it afterwards. A front only appends to
// a file that exists. So no line is older than the command, and nothing piles up.
#pragma once

#include <filesystem>
#include <fstream>
#include <vector>

#include "servers/zeromq/report/report.hpp"

namespace paxledger::zeromq {

// The front calls this when its counts are final. It does nothing if no command waits.
void leave_last_report(const std::filesystem::path& data_dir, const Report& report);

class LastReports {
 public:
  // Makes an empty file. If that fails, as on a full disk, no report arrives.
  explicit LastReports(const std::filesystem::path& data_dir);
  ~LastReports();  // removes the file
  LastReports(const LastReports&) = delete;
  LastReports& operator=(const LastReports&) = delete;

  // Returns the whole reports that have arrived. Call it once.
  [[nodiscard]] std::vector<Report> read();

 private:
  std::filesystem::path path_;
  std::ifstream file_;  // open only if this object has made it
};

}  // namespace paxledger::zeromq
