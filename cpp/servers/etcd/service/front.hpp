// etcd's API on a Paxledger client. It keeps nothing that a restart would lose.
//
// The server (etcd/server) decodes a call and passes it here. Each call becomes a coroutine on the
// loop's thread. calls.cpp checks the request and the caller's rights, and picks the serve()
// function for its type. That function translates it into requests to the cluster (backend.hpp).
// fail() turns an error into the status that etcd would send.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "servers/etcd/operation/metrics.hpp"
#include "servers/etcd/server/call.hpp"
#include "servers/etcd/service/parts.hpp"
#include "servers/etcd/service/stream.hpp"

namespace paxledger::etcd {

// Must live as long as its loop runs.
class Front final : public Service {
 public:
  Front(Loop& loop, client::Client& client, FrontOptions options);

  void on_call(std::shared_ptr<Call> call, Request request, std::size_t request_bytes) override;
  std::unique_ptr<StreamHandler> on_stream(std::shared_ptr<Call> call) override;
  void on_page(std::string target, std::function<void(const Page&)> done) override {
    answer_page(std::move(target), std::move(done));
  }
  void on_opened(Method method) override { metrics_.count_start(method); }
  void on_closed(const CallReport& report) override { metrics_.count_end(report); }
  [[nodiscard]] bool demands_authentication() const {
    return parts_.backend.auth_record().demands_authentication();
  }
  // Call this after the loop has stopped.
  void close() { parts_.backend.close(); }

 private:
  Detached answer(std::shared_ptr<Call> call, Request request);
  Detached answer_stream(std::shared_ptr<Stream> stream);
  Async<Result<void>> serve_stream(const std::shared_ptr<Stream>& stream);
  Detached answer_page(std::string target, std::function<void(const Page&)> done);
  // Abandons the cluster if another one has replaced it, as after a restore.
  Detached look_for_successor();
  void fail(Call& call, const Error& error);
  // Logs at most one line per second.
  void log(const Error& error);

  Parts parts_;
  Metrics metrics_;
  std::set<Call*> need_leader_;  // streams that end when the cluster loses its leader
  Instant logs_from_;
  bool looks_for_successor_ = false;
};

}  // namespace paxledger::etcd
