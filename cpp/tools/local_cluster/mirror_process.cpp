#include "tools/local_cluster/mirror_process.hpp"

#include <fmt/format.h>

#include <csignal>

#include "base/try.hpp"
#include "client/keys/cluster_marks.hpp"
#include "client/keys/read_mirror.hpp"
#include "client/membership/client_options.hpp"
#include "tools/local_cluster/end_processes.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr Duration kEtcdContactTimeout = std::chrono::seconds(5);

std::filesystem::path mirror_file(const config::Configuration& configuration, const char* suffix) {
  return configuration.data_dir / (std::string("mirror.") + suffix);
}

// Returns why the section `mirror` no longer applies, or an empty text.
Result<std::string> why_no_mirror(client::Client& client, const client::MirrorView& view) {
  if (view.mark) return std::string();
  if (view.is_promoted()) return std::string("was promoted");
  ASSIGN_OR_RETURN(marks, client::await<Result<client::ClusterMarks>>([&](const auto& done) {
                     client::read_cluster_marks(client, {}, done);
                   }));
  return std::string(marks.origin.has_copied_keys() ? "was restored, with new revisions" : "");
}

// Returns what keeps the mirror from following, if the wait ends before it does.
Result<std::string> await_mirror(const MirrorProcess& mirror, const Process& process,
                                 client::Client& client, const client::MirrorView& before,
                                 Duration timeout) {
  const bool has_copy = before.mark && !before.gaps.all.front().is_open();
  const auto until = std::chrono::steady_clock::now() + (has_copy ? kEtcdContactTimeout : timeout);
  for (;;) {
    RETURN_IF_ERROR(mirror.sleep());
    ASSIGN_OR_RETURN(view, client::read_mirror(client));
    const std::string& problem = view.progress.problem;
    // A first copy may begin at an old revision, and ends at the one that it has reported.
    const bool is_whole = view.mark && !view.gaps.has_open() &&
                          (has_copy || view.revision >= view.progress.etcd_revision);
    if (is_whole && problem.empty() && view.progress.current_at != before.progress.current_at) {
      return std::string();
    }
    if (process.state() != ProcessState::stopped && std::chrono::steady_clock::now() < until) {
      continue;
    }
    return problem.empty() ? "it has not caught up with etcd yet" : problem;
  }
}

}  // namespace

Result<ControlLock> lock_mirror(const config::Configuration& configuration) {
  auto lock = ControlLock::acquire(mirror_file(configuration, "lock"));
  if (lock || lock.error().code != ErrorCode::bad_request) return lock;
  return Error{ErrorCode::bad_request, "the mirror of this folder is already running"};
}

Result<void> MirrorProcess::start(Duration timeout) const {
  if (!configuration.mirror) return {};
  const auto pid_file = mirror_file(configuration, "pid");
  if (const auto earlier = read_pid_file(pid_file); earlier && earlier->is_stopping()) {
    RETURN_IF_ERROR(stop(false));
  }
  if (const auto lock = lock_mirror(configuration); !lock) {
    if (lock.error().code != ErrorCode::bad_request) return lock.error();
    tell(lock.error().message);
    return {};
  }
  ASSIGN_OR_RETURN(options, membership::client_options(configuration));
  ASSIGN_OR_RETURN(client, client::Client::connect(options));
  ASSIGN_OR_RETURN(before, client::read_mirror(*client));
  ASSIGN_OR_RETURN(reason, why_no_mirror(*client, before));
  if (!reason.empty()) {
    tell(fmt::format(
        "note: this cluster {}, so it mirrors no etcd; remove the section mirror from {}", reason,
        configuration.file.string()));
    return {};
  }

  ASSIGN_OR_RETURN(found, program.empty() ? find_program("paxledger") : program);
  const auto log = mirror_file(configuration, "log");
  const auto log_begin = rotate_log(log);
  const std::vector<std::string> flags{"mirror", "run", "--file", configuration.file};
  ASSIGN_OR_RETURN(pid, spawn({found, flags, die_with_parent, pid_file}, log));
  const Process process = Process::find(pid);
  if (auto written = write_pid_file(pid_file, process); !written) {
    ::kill(pid, SIGKILL);  // No command could find it again.
    return written;
  }
  ASSIGN_OR_RETURN(problem, await_mirror(*this, process, *client, before, timeout));
  if (process.state() == ProcessState::stopped) {
    return Error{ErrorCode::io,
                 fmt::format("the mirror ended with {}. {}", process.reap().value_or("an error"),
                             quote_log(log, log_begin))};
  }
  ASSIGN_OR_RETURN(after, client::read_mirror(*client));
  if (!after.mark) {
    return Error{ErrorCode::io,
                 "the mirror is still reading the keys of etcd; run `paxledger up` again once "
                 "`paxledger status` shows it"};
  }
  tell(fmt::format("started the mirror (process {}){}{}", pid, problem.empty() ? "" : ", but ",
                   problem));
  return {};
}

Result<void> MirrorProcess::stop(bool kill) const {
  return end_processes({mirror_file(configuration, "pid")}, "the mirror", kill, sleep);
}

}  // namespace paxledger::local_cluster
