#include "operations/local_cluster/companions/mirror.hpp"

#include <fmt/format.h>

#include <memory>

#include "base/try.hpp"
#include "client/history/cluster_marks.hpp"
#include "client/history/read_mirror.hpp"
#include "client/membership/client_options.hpp"

namespace paxledger::local_cluster {
namespace {

constexpr Duration kEtcdContactTimeout = std::chrono::seconds(5);

// What the two steps of one start share.
struct MirrorLaunch {
  std::unique_ptr<client::Client> client;
  client::MirrorView before;
};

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
Result<std::string> await_following(const CompanionHost& host, const Process& process,
                                    client::Client& client, const client::MirrorView& before,
                                    Duration timeout) {
  const bool has_copy = before.mark && !before.gaps.all.front().is_open();
  const auto until = std::chrono::steady_clock::now() + (has_copy ? kEtcdContactTimeout : timeout);
  for (;;) {
    RETURN_IF_ERROR(host.sleep());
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

Result<bool> prepare_mirror(const CompanionHost& host, MirrorLaunch& launch) {
  if (const auto lock = lock_mirror(host.configuration); !lock) {
    if (lock.error().code != ErrorCode::bad_request) return lock.error();
    host.tell(lock.error().message);
    return false;
  }
  ASSIGN_OR_RETURN(options, membership::client_options(host.configuration));
  ASSIGN_OR_RETURN(client, client::Client::connect(options));
  ASSIGN_OR_RETURN(before, client::read_mirror(*client));
  ASSIGN_OR_RETURN(reason, why_no_mirror(*client, before));
  launch = {std::move(client), std::move(before)};
  if (reason.empty()) return true;
  host.tell(
      fmt::format("note: this cluster {}, so it mirrors no etcd; remove the section mirror from {}",
                  reason, host.configuration.file.string()));
  return false;
}

Result<std::string> await_mirror(const CompanionHost& host, const Process& process,
                                 const MirrorLaunch& launch, Duration timeout) {
  auto problem = await_following(host, process, *launch.client, launch.before, timeout);
  // A slow cluster is no reason to kill the mirror.
  if (!problem && problem.error().code == ErrorCode::timeout) {
    return Error{ErrorCode::no_quorum, problem.error().message};
  }
  if (!problem) return problem;
  if (const auto after = client::read_mirror(*launch.client); after && after->mark) return problem;
  return Error{ErrorCode::io,
               "the mirror is still reading the keys of etcd; run `paxledger up` again once "
               "`paxledger status` shows it"};
}

Result<std::vector<Companion>> describe_mirror(const CompanionHost& host, Duration timeout) {
  if (!host.configuration.mirror) return std::vector<Companion>();
  ASSIGN_OR_RETURN(program, host.program("paxledger"));
  const auto launch = std::make_shared<MirrorLaunch>();
  Companion mirror;
  mirror.name = "mirror";
  mirror.label = "the mirror";
  mirror.program = std::move(program);
  mirror.flags = {"mirror", "run", "--file", host.configuration.file};
  mirror.prepare = [&host, launch] { return prepare_mirror(host, *launch); };
  mirror.await = [&host, launch, timeout](const Process& process) {
    return await_mirror(host, process, *launch, timeout);
  };
  return std::vector{std::move(mirror)};
}

}  // namespace

Result<ControlLock> lock_mirror(const config::Configuration& configuration) {
  auto lock = ControlLock::acquire(configuration.data_dir / "mirror.lock");
  if (lock || lock.error().code != ErrorCode::bad_request) return lock;
  return Error{ErrorCode::bad_request, "the mirror of this folder is already running"};
}

CompanionKind mirror_kind() {
  return {"mirror.", "the mirror", {"mirror"}, describe_mirror};
}

}  // namespace paxledger::local_cluster
