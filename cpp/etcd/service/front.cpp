#include "etcd/service/front.hpp"

#include "etcd/service/errors.hpp"
#include "etcd/service/leases.hpp"
#include "etcd/service/watches.hpp"
#include "etcd/service/writes.hpp"

namespace paxledger::etcd {
namespace {

constexpr std::size_t kWriteBytesMax = std::size_t{3} << 19;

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

template <class Kind, class... Kinds>
constexpr bool kIsAnyOf = (std::is_same_v<Kind, Kinds> || ...);

bool is_limited_in_size(const Request& request) {
  const auto* const transaction = std::get_if<TxnRequest>(&request);
  return transaction != nullptr ? may_write(*transaction)
                                : !std::holds_alternative<RangeRequest>(request);
}

}  // namespace

Front::Front(Loop& loop, client::Client& client, FrontOptions options)
    : options_(std::move(options)),
      backend_(loop, client, options_.own_key),
      feed_(backend_),
      monitor_(backend_, [this](const Error& error) {
        log(error);
        look_for_successor();
        if (monitor_.has_leader()) return;
        for (Call* const call : need_leader_) fail(*call, refuse(Refusal::no_leader));
      }) {
  backend_.identity = {client.options().cluster.value_or(ClusterId()).value(), own_member_id(), 0,
                       1};
  backend_.on_abandon.push_back(options_.on_replaced);
}

Detached Front::look_for_successor() {
  if (std::exchange(looks_for_successor_, true)) co_return;
  const client::Options& used = backend_.options();
  const std::function<bool()> look = [this, &used] { return options_.is_replaced(used); };
  const bool is_replaced = co_await backend_.off_loop(look);
  if (is_replaced) co_return backend_.abandon();
  looks_for_successor_ = false;
}

void Front::fail(Call& call, const Error& error) {
  // etcd's text does not say what the user may not do.
  if (error.code == ErrorCode::unauthorized) log(error);
  call.finish(status_of(error));
}

void Front::log(const Error& error) {
  if (backend_.loop().now() < logs_from_ || !options_.log) return;
  logs_from_ = backend_.loop().now() + std::chrono::seconds(1);
  options_.log(error.message);
}

template <class Kind>
Detached Front::answer(std::shared_ptr<Call> call,
                       Kind request) {  // NOLINT: the coroutine owns them
  if (!backend_.has_begun()) {
    const auto begun = co_await backend_.begin();
    if (!begun) co_return fail(*call, begun.error());
  }
  Context context{backend_, *call};
  auto work = [&] {
    if constexpr (kIsAnyOf<Kind, StatusRequest, AlarmRequest, DefragmentRequest, MemberListRequest,
                           AuthStatusRequest>) {
      return inform(*call, request);
    } else {
      return serve(context, request);
    }
  };
  auto response = co_await work();
  if (!response) co_return fail(*call, response.error());
  call->send(std::move(*response));
  call->finish();
}

void Front::on_call(std::shared_ptr<Call> call, Request request, std::size_t request_bytes) {
  if (call->requires_leader() && !monitor_.has_leader())
    return fail(*call, refuse(Refusal::no_leader));
  if (request_bytes > kWriteBytesMax && is_limited_in_size(request)) {
    return fail(*call, refuse(Refusal::request_too_large));
  }
  std::visit(
      [&]<class Kind>([[maybe_unused]] Kind& each) {
        if constexpr (std::is_same_v<Kind, AuthenticateRequest>) {
          fail(*call, refuse(Refusal::auth_disabled));
        } else if constexpr (!kIsAnyOf<Kind, WatchRequest, LeaseKeepAliveRequest>) {
          answer(std::move(call), std::move(each));
        }
      },
      request);
}

Detached Front::run_stream(std::shared_ptr<Stream> stream) {  // NOLINT: the coroutine owns it
  Call& call = stream->call();
  if (call.requires_leader()) need_leader_.insert(&call);
  Result<void> served;
  if (!backend_.has_begun()) served = co_await backend_.begin();
  if (served && call.method() == Method::watch) {
    served = co_await serve_watches(backend_, feed_, stream, options_.progress_interval);
  } else if (served && call.method() == Method::lease_keep_alive) {
    served = co_await serve_keep_alives(backend_, *stream);
  } else if (served) {
    served = co_await serve_range_stream(backend_, *stream);
  }
  need_leader_.erase(&call);
  served ? call.finish() : fail(call, served.error());
}

std::unique_ptr<StreamHandler> Front::on_stream(std::shared_ptr<Call> call) {
  if (call->requires_leader() && !monitor_.has_leader()) {
    fail(*call, refuse(Refusal::no_leader));
    return nullptr;
  }
  // Requests for a watch may be large, and those for a lease are small.
  const std::size_t waiting_max = call->method() == Method::lease_keep_alive ? 256 : 1;
  auto stream = std::make_shared<Stream>(backend_.loop(), std::move(call), waiting_max);
  run_stream(stream);
  return std::make_unique<StreamInbox>(std::move(stream));
}

Detached Front::run_health_check(std::function<void(std::string problem)> done) {  // NOLINT: owned
  const auto begun = co_await backend_.begin();
  if (!begun) co_return done(begun.error().message);
  if (monitor_.facts().height == 0) co_await monitor_.refresh();
  done(monitor_.facts().is_full ? "ALARM NOSPACE" : "");
}

void Front::check_health(std::function<void(std::string problem)> done) {
  if (!monitor_.has_leader()) return done("RAFT NO LEADER");
  run_health_check(std::move(done));
}

}  // namespace paxledger::etcd
