#include "servers/etcd/service/front.hpp"

#include "base/try.hpp"
#include "servers/etcd/operation/maintenance.hpp"
#include "servers/etcd/operation/probes.hpp"
#include "servers/etcd/service/calls.hpp"
#include "servers/etcd/service/writes.hpp"

namespace paxledger::etcd {
namespace {

class StreamInbox final : public StreamHandler {
 public:
  explicit StreamInbox(std::shared_ptr<Stream> stream) : stream_(std::move(stream)) {}

  void on_request(Request request) override { stream_->add(std::move(request)); }
  void on_requests_end() override { stream_->end_requests(); }
  void on_room() override { stream_->wake(); }
  void on_close() override { stream_->wake(); }

 private:
  std::shared_ptr<Stream> stream_;
};

bool is_limited_in_size(const Request& request) {
  const auto* const transaction = std::get_if<TxnRequest>(&request);
  return transaction != nullptr ? may_write(*transaction)
                                : !std::holds_alternative<RangeRequest>(request);
}

}  // namespace

Front::Front(Loop& loop, client::Client& client, FrontOptions options)
    : parts_(loop, client, std::move(options), [this](const Error& error) {
        log(error);
        look_for_successor();
        if (parts_.monitor.has_leader()) return;
        for (Call* const call : need_leader_) fail(*call, refuse(Refusal::no_leader));
      }) {
  parts_.backend.identity = {client.options().cluster.value_or(ClusterId()).value(),
                             member_id_of(parts_.options.own_url), 0, 1};
  parts_.backend.on_abandon.push_back(parts_.options.on_replaced);
}

Detached Front::look_for_successor() {
  if (std::exchange(looks_for_successor_, true)) co_return;
  const client::Options& used = parts_.backend.options();
  const std::function<bool()> look = [this, &used] { return parts_.options.is_replaced(used); };
  const bool is_replaced = co_await parts_.backend.off_loop(look);
  if (is_replaced) co_return parts_.backend.abandon();
  looks_for_successor_ = false;
}

void Front::fail(Call& call, const Error& error) {
  // etcd's text does not say what the user may not do.
  if (error.code == ErrorCode::unauthorized) log(error);
  // Without a majority, etcd says so only to a client that asks for a leader.
  const bool just_waited = is_refusal(error.code) && error.code != ErrorCode::overloaded;
  Status status =
      status_of(just_waited && !call.requires_leader() ? refuse(Refusal::timed_out) : error);
  // etcd serves these as a client of itself, and loses the code on the way.
  if (grpc_path(call.method()).starts_with("/v3") && !is_outage(error)) status.code = Code::unknown;
  call.finish(std::move(status));
}

void Front::log(const Error& error) {
  if (parts_.backend.loop().now() < logs_from_ || !parts_.options.log) return;
  logs_from_ = parts_.backend.loop().now() + std::chrono::seconds(1);
  parts_.options.log(error.message);
}

Detached Front::answer(std::shared_ptr<Call> call,
                       Request request) {  // NOLINT: the coroutine owns them
  if (!parts_.backend.has_begun() && call->method() != Method::health_check) {
    const auto begun = co_await parts_.backend.begin(is_local(request));
    if (!begun) co_return fail(*call, begun.error());
  }
  Context context{parts_, parts_.backend, *call};
  const auto response = co_await run_request(context, request);
  if (!response) co_return fail(*call, response.error());
  call->send(*response);
  call->finish();
}

void Front::on_call(std::shared_ptr<Call> call, Request request, std::size_t request_bytes) {
  if (call->requires_leader() && !parts_.monitor.has_leader())
    return fail(*call, refuse(Refusal::no_leader));
  if (request_bytes > parts_.options.request_bytes_max && is_limited_in_size(request)) {
    return fail(*call, refuse(Refusal::request_too_large));
  }
  answer(std::move(call), std::move(request));
}

Detached Front::answer_stream(std::shared_ptr<Stream> stream) {  // NOLINT: the coroutine owns it
  Call& call = stream->call();
  if (call.requires_leader()) need_leader_.insert(&call);
  const Result<void> served = co_await serve_stream(stream);
  need_leader_.erase(&call);
  if (!served) co_return fail(call, served.error());
  call.finish();
}

Async<Result<void>> Front::serve_stream(const std::shared_ptr<Stream>& stream) {
  Call& call = stream->call();
  if (!parts_.backend.has_begun() && call.method() != Method::health_watch) {
    CO_RETURN_IF_ERROR(co_await parts_.backend.begin(!parts_.monitor.has_leader()));
  }
  Context context{parts_, parts_.backend, call};
  co_return co_await run_stream(context, stream);
}

std::unique_ptr<StreamHandler> Front::on_stream(std::shared_ptr<Call> call) {
  if (call->requires_leader() && !parts_.monitor.has_leader()) {
    fail(*call, refuse(Refusal::no_leader));
    return nullptr;
  }
  // Requests for a watch may be large, and those for a lease are small.
  const std::size_t waiting_max = call->method() == Method::lease_keep_alive ? 256 : 1;
  auto stream = std::make_shared<Stream>(parts_.backend.loop(), std::move(call), waiting_max);
  answer_stream(stream);
  return std::make_unique<StreamInbox>(std::move(stream));
}

Detached Front::answer_page(std::string target,  // NOLINT: the coroutine owns them
                            std::function<void(const Page&)> done) {  // NOLINT
  if (target.substr(0, target.find('?')) == "/metrics")
    co_return done({200, metrics_.page(parts_)});
  const Page page = co_await probe(parts_, target);
  done(page);
}

}  // namespace paxledger::etcd
