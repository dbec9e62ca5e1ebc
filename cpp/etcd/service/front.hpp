// etcd's API on a Paxledger client. It keeps nothing that a restart would lose.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "etcd/server/call.hpp"
#include "etcd/service/feed.hpp"
#include "etcd/service/monitor.hpp"
#include "etcd/service/ranges.hpp"

namespace paxledger::etcd {

struct FrontOptions {
  std::string own_key;  // the public key of the client, or empty
  std::string own_url;  // where it listens
  // For MemberList. If empty, the one member has the address that the client has used.
  std::vector<std::string> advertised_urls;
  Duration progress_interval = std::chrono::minutes(10);
  std::function<void(const std::string& line)> log;
  // Whether a new front would serve another cluster than this client. It is asked on another
  // thread, while the cluster does not serve.
  std::function<bool(const client::Options& client)> is_replaced;
  // From then on, this front serves nothing.
  std::function<void()> on_replaced;
};

// Must live as long as its loop runs.
class Front final : public Service {
 public:
  Front(Loop& loop, client::Client& client, FrontOptions options);

  void on_call(std::shared_ptr<Call> call, Request request, std::size_t request_bytes) override;
  std::unique_ptr<StreamHandler> on_stream(std::shared_ptr<Call> call) override;
  void check_health(std::function<void(std::string problem)> done) override;
  // After the loop has stopped.
  void close() { backend_.close(); }

 private:
  template <class Kind>
  Detached answer(std::shared_ptr<Call> call, Kind request);
  Detached run_stream(std::shared_ptr<Stream> stream);
  Detached run_health_check(std::function<void(std::string problem)> done);
  Detached look_for_successor();
  void fail(Call& call, const Error& error);
  // At most one line per second.
  void log(const Error& error);

  // Maintenance, Cluster and Auth (maintenance.cpp).
  Async<Result<StatusResponse>> inform(const Call& call, const StatusRequest& request);
  Async<Result<AlarmResponse>> inform(const Call& call, const AlarmRequest& request);
  Async<Result<DefragmentResponse>> inform(const Call& call, const DefragmentRequest& request);
  Async<Result<MemberListResponse>> inform(const Call& call, const MemberListRequest& request);
  Async<Result<AuthStatusResponse>> inform(const Call& call, const AuthStatusRequest& request);
  [[nodiscard]] std::uint64_t own_member_id() const;

  FrontOptions options_;
  Backend backend_;
  Feed feed_;
  Monitor monitor_;
  std::set<Call*> need_leader_;  // streams
  Instant logs_from_;
  bool looks_for_successor_ = false;
};

}  // namespace paxledger::etcd
