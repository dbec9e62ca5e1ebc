// etcd's API on a Paxledger client. It keeps nothing that a restart would lose.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "etcd/operation/metrics.hpp"
#include "etcd/server/call.hpp"
#include "etcd/service/parts.hpp"
#include "etcd/service/stream.hpp"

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
  // After the loop has stopped.
  void close() { parts_.backend.close(); }

 private:
  Detached answer(std::shared_ptr<Call> call, Request request);
  Detached answer_stream(std::shared_ptr<Stream> stream);
  Detached answer_page(std::string target, std::function<void(const Page&)> done);
  Detached look_for_successor();
  void fail(Call& call, const Error& error);
  // At most one line per second.
  void log(const Error& error);

  Parts parts_;
  Metrics metrics_;
  std::set<Call*> need_leader_;  // streams
  Instant logs_from_;
  bool looks_for_successor_ = false;
};

}  // namespace paxledger::etcd
