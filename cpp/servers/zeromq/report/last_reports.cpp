#include "servers/zeromq/report/last_reports.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <string>
#include <tuple>
#include <utility>

#include "base/os/descriptor.hpp"

namespace paxledger::zeromq {
namespace {

constexpr const char* kLastReportsName = "zeromq.last-reports";

}  // namespace

void leave_last_report(const std::filesystem::path& data_dir, const Report& report) {
  const std::filesystem::path path = data_dir / kLastReportsName;
  const os::Descriptor file(::open(path.c_str(), O_WRONLY | O_APPEND | O_NOFOLLOW | O_CLOEXEC));
  // The command tells its user if the report does not arrive.
  if (file.is_open()) (void)os::write_fully(file.get(), report.json() + "\n");
}

LastReports::LastReports(const std::filesystem::path& data_dir)
    : path_(data_dir / kLastReportsName) {
  ::unlink(path_.c_str());  // A command that was killed has left it.
  const os::Descriptor made(::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (!made.is_open()) return;
  // If root ends the front of the folder's owner, that front must be able to write.
  struct stat folder {};
  if (::stat(data_dir.c_str(), &folder) == 0) {
    std::ignore = ::fchown(made.get(), folder.st_uid, folder.st_gid);
  }
  file_.open(path_);
}

LastReports::~LastReports() {
  if (file_.is_open()) ::unlink(path_.c_str());
}

std::vector<Report> LastReports::read() {
  std::vector<Report> reports;
  for (std::string line; std::getline(file_, line);) {
    if (auto report = Report::parse(line)) reports.push_back(std::move(*report));
  }
  return reports;
}

}  // namespace paxledger::zeromq
