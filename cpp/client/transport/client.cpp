#include "client/transport/client.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/try.hpp"
#include "client/transport/background.hpp"
#include "client/transport/request.hpp"
#include "client/transport/socket_driver.hpp"
#include "core/kv/commands/command.hpp"
#include "network/wire/client/client_codec.hpp"
#include "network/wire/unpack.hpp"

namespace paxledger::client {
namespace {

using std::chrono::milliseconds;

constexpr std::uint32_t kChainBytesMax = std::uint32_t{1} << 20;
constexpr std::string_view kWrongReply = "the node gave an answer of a wrong kind";

// Returns what is wrong with an endpoint, or an empty text. It does not look the host up.
std::string fault_of(std::string_view endpoint) {
  const auto address = net::parse_endpoint(endpoint);
  if (!address) return address.error().message;
  return address->port == 0 ? "its port is not a number from 1 to 65535" : "";
}

Result<void> check(const Options& options) {
  const auto refused = [](std::string message) {
    return Error{ErrorCode::bad_request, std::move(message)};
  };
  if (options.endpoints.empty()) return refused("at least one endpoint is needed");
  if (options.endpoints.size() > kEndpointsMax) {
    return refused("too many endpoints: name at most " + std::to_string(kEndpointsMax));
  }
  std::vector<std::size_t> indices(options.endpoints.size());
  std::iota(indices.begin(), indices.end(), std::size_t{0});
  if (!options.order.empty() && !std::ranges::is_permutation(options.order, indices)) {
    return refused("the order of the nodes must name each endpoint once");
  }
  for (const std::string& endpoint : options.endpoints) {
    const std::string wrong = fault_of(endpoint);
    if (!wrong.empty()) {
      return refused("'" + printable(endpoint) + "' is not a valid endpoint: " + wrong +
                     "; expected one like tcp://127.0.0.1:7101");
    }
    if (!options.secret_key.empty() && !options.server_keys.contains(endpoint)) {
      return refused("the public key of the node at " + endpoint + " is missing");
    }
  }
  if (options.deadline <= Duration::zero() || options.attempt_timeout <= Duration::zero()) {
    return refused("deadline and attempt timeout must be positive");
  }
  if (options.session_ttl < milliseconds(kv::kSessionMillisecondsMin) ||
      options.session_ttl > milliseconds(kv::kSessionMillisecondsMax)) {
    return refused("the time to live of a session must be between 1 s and 24 h");
  }
  if (options.watch_failover < kWatchFailoverMin || options.watch_failover > kWatchFailoverMax) {
    return refused("the failover time of watches must be 3 to 600 seconds");
  }
  if (options.outstanding_max == 0) return refused("at least one call must be allowed at once");
  return {};
}

// Turns the end of a request into the outcome of a call.
std::function<void(Ended)> to_outcome(Client::Callback done) {
  return [done = std::move(done)](Ended ended) {
    auto* value = std::get_if<wire::ValueReply>(&ended.reply);
    if (value == nullptr) {
      return done({.code = ErrorCode::bad_request, .message = std::string(kWrongReply)});
    }
    done({.code = value->code,
          .revision = value->revision,
          .height = value->height,
          .value = std::move(value->value),
          .message = std::move(value->message),
          .leader = value->leader,
          .outcome_unknown = ended.outcome_unknown,
          .endpoint = ended.endpoint,
          .reason = value->reason,
          .cause = std::move(ended.cause)});
  };
}

// The error of a reply that should have been a page.
Error page_error(const wire::ClientReply& reply) {
  const auto* value = std::get_if<wire::ValueReply>(&reply);
  if (value == nullptr || value->code == ErrorCode::ok) {
    return {ErrorCode::bad_request, std::string(kWrongReply)};
  }
  return {value->code,
          value->message.empty() ? std::string(to_string(value->code)) : value->message,
          value->reason};
}

// Turns the end of a request into a page.
template <class Page>
std::function<void(Ended)> to_page(Done<Page> done) {
  return [done = std::move(done)](Ended ended) {
    auto* page = std::get_if<Page>(&ended.reply);
    if (page == nullptr) return done(page_error(ended.reply));
    done(std::move(*page));
  };
}

}  // namespace

Result<void> check_sizes(std::string_view key, std::string_view value) {
  if (key.empty()) return Error{ErrorCode::bad_request, "invalid key: must not be empty"};
  if (key.size() > kv::kKeyBytesMax) {
    return Error{ErrorCode::too_large,
                 "invalid key: " + std::to_string(key.size()) + " bytes; at most 4096 are allowed"};
  }
  if (value.size() > kv::kValueBytesMax) {
    return Error{ErrorCode::too_large, "invalid value: " + std::to_string(value.size()) +
                                           " bytes; at most " + std::to_string(kv::kValueBytesMax) +
                                           " are allowed"};
  }
  return {};
}

std::uint64_t protocol_version() {
  return wire::kClientProtocolVersion;
}

Result<std::unique_ptr<Client>> Client::connect(Options options) {
  RETURN_IF_ERROR(check(options));
  ASSIGN_OR_RETURN(driver, SocketDriver::start(options));
  return std::make_unique<Client>(std::move(options), Host::real(), std::move(driver));
}

Client::Client(Options options, Host& host, std::unique_ptr<Driver> driver)
    : options_(std::move(options)),
      host_(&host),
      driver_(std::move(driver)),
      files_(host.start_file_tasks()),
      background_(std::make_shared<Background>(*this)) {}

Client::~Client() {
  close();
}

void Client::close() {
  begin_close();
  driver_->close();
  files_->stop();
  background_->stop();
}

void Client::begin_close(bool abandon_session) {
  is_closing_ = true;
  driver_->begin_close(abandon_session, background_->begin_close());
}

void Client::on_file_thread(std::function<void()> task, Duration delay) {
  files_->post(std::move(task), delay);
}

bool Client::wait_closed(std::chrono::steady_clock::time_point until) {
  return driver_->wait_closed(until);
}

const Counters& Client::counters() const {
  return driver_->counters();
}

void Client::submit(Body body, const CallOptions& call, std::function<void(Ended)> done) {
  if (call.endpoint && *call.endpoint >= options_.endpoints.size()) {
    return done({failure(ErrorCode::bad_request,
                         "the client has no endpoint number " + std::to_string(*call.endpoint))});
  }
  // Watches and feeds do not count: each has one request at a time, however many there are.
  const std::size_t weight = wait_of(body) ? 0 : 1;
  if (outstanding_.fetch_add(weight) >= options_.outstanding_max && weight > 0) {
    outstanding_.fetch_sub(1);
    return done({failure(ErrorCode::overloaded,
                         std::to_string(options_.outstanding_max) +
                             " calls are under way already; wait until some have ended")});
  }
  Request request;
  request.body = std::move(body);
  request.only_endpoint = call.endpoint;
  request.tie = call.tie;
  request.stop = call.stop;
  request.deadline = now() + std::clamp<Duration>(call.deadline.value_or(options_.deadline),
                                                  Duration::zero(), std::chrono::hours(24));
  request.done = [this, weight, done = std::move(done)](Ended ended) {
    outstanding_.fetch_sub(weight);  // Before `done`, so that the callback may call again.
    done(std::move(ended));
  };
  if (driver_->submit(request)) return;
  request.done({failure(ErrorCode::shutting_down, "the client was closed")});
}

void Client::execute(const kv::Operation& operation, const CallOptions& call, Callback done,
                     std::string_view via) {
  Result<void> fits;
  const auto check_access = [&fits](const kv::KeyAccess& access) {
    if (fits) fits = check_sizes(access.key, access.value);
  };
  const auto check_all = [&]<class Kind>(const Kind& each) {
    if constexpr (requires { each.check(); }) {
      fits = each.check();
    } else if constexpr (kv::RunsInSession<Kind>) {
      each.accesses(check_access);
    }
  };
  std::visit(check_all, operation);
  if (!fits) return done(Outcome::of(fits.error()));
  submit(Write(operation, via), call, to_outcome(std::move(done)));
}

std::shared_ptr<const WriteOrder> Client::append_after(std::shared_ptr<const WriteOrder> previous,
                                                       const kv::Append& append,
                                                       const CallOptions& call, Callback done) {
  auto order = std::make_shared<WriteOrder>();
  if (const Result<void> fits = append.check(); !fits) {
    done(Outcome::of(fits.error()));
    return order;
  }
  Write write(append);
  write.order = order;
  write.previous = std::move(previous);
  submit(std::move(write), call, to_outcome(std::move(done)));
  return order;
}

void Client::get(std::string_view key, kv::Consistency mode, const CallOptions& call,
                 Callback done) {
  if (mode == kv::Consistency::ledger) {
    return execute(kv::Read{key}, call, std::move(done));
  }
  if (const auto fits = check_sizes(key, {}); !fits) return done(Outcome::of(fits.error()));
  submit(wire::GetRequest{.consistency = mode, .key = SharedBytes::copy_of(key)}, call,
         to_outcome(std::move(done)));
}

void Client::commit(std::string_view transaction, const CallOptions& call, Callback done,
                    std::string_view via) {
  const kv::Transaction operation{transaction};
  if (const auto checked = operation.check(); !checked) {
    return done({.code = checked.error().code,
                 .message = checked.error().message + "; nothing was written",
                 .cause = checked.error().message});
  }
  if (kv::only_reads(operation)) {
    return view({.transaction = SharedBytes::copy_of(transaction)}, call, std::move(done));
  }
  submit(Write(operation, via), call, to_outcome(std::move(done)));
}

void Client::view(wire::ViewRequest request, const CallOptions& call, Callback done) {
  if (request.consistency == kv::Consistency::ledger) {
    return done(
        Outcome::of({ErrorCode::bad_request, "a read of several keys is linearizable or local"}));
  }
  const auto checked = kv::check_transaction(request.transaction.view());
  if (!checked) return done(Outcome::of(checked.error()));
  submit(std::move(request), call, to_outcome(std::move(done)));
}

void Client::history(kv::PastQuery query, const CallOptions& call, Done<wire::HistoryReply> done) {
  const Revision named = std::max(query.after, query.from ? query.from->revision : Revision(0));
  if (named.value() > wire::kPositionMax) {
    return done(Error{ErrorCode::bad_request,
                      "revision " + std::to_string(named.value()) + " is in the future"});
  }
  if (std::max(query.range.from.size(), query.range.to.size()) > kv::kKeyBytesMax + 1) {
    return done(Error{ErrorCode::too_large, "a bound of the range is longer than any key"});
  }
  submit(wire::HistoryRequest{.query = std::move(query)}, call, to_page(std::move(done)));
}

void Client::diff(kv::DiffQuery query, const CallOptions& call, Done<kv::DiffPage> done) {
  const std::size_t longest =
      std::max({query.range.from.size(), query.range.to.size(), query.user.value_or("").size()});
  if (longest > kv::kKeyBytesMax + 1) {
    return done(Error{ErrorCode::too_large, "a bound of the range is longer than any key"});
  }
  submit(wire::DiffRequest{.query = std::move(query)}, call,
         to_outcome([done = std::move(done)](const Outcome& outcome) {
           if (outcome.ok()) return done(kv::decode_diff_page(outcome.value));
           Error error = outcome.error();
           if (error.code == ErrorCode::pruned) error.history_start = outcome.revision.value();
           done(error);
         }));
}

void Client::changes(kv::ChangeQuery query, Duration wait, const CallOptions& call,
                     Done<wire::ChangesReply> done) {
  if (std::max(query.range.from.size(), query.range.to.size()) > kv::kKeyBytesMax + 1) {
    return done(Error{ErrorCode::too_large, "a bound of the range is longer than any key"});
  }
  poll({.query = std::move(query)}, wait, call, std::move(done));
}

void Client::turn(const std::string& group, Revision seen, Duration wait, const CallOptions& call,
                  Done<wire::ChangesReply> done) {
  poll({.query = {kv::KeyRange::of_prefix(group), kv::PastPlace{seen.next(), {}}}, .is_turn = true},
       wait, call, std::move(done));
}

void Client::poll(wire::WatchRequest request, Duration wait, const CallOptions& call,
                  Done<wire::ChangesReply> done) {
  const auto wait_ms = std::chrono::ceil<milliseconds>(std::max(wait, Duration::zero()));
  request.wait_ms = static_cast<std::uint32_t>(wait_ms.count());
  submit(std::move(request),
         {wait_ms + call.deadline.value_or(options_.deadline), call.endpoint, call.tie},
         to_page(std::move(done)));
}

void Client::renew(LeaseId lease, const CallOptions& call, Callback done) {
  execute(kv::RenewLeases(kv::encode_lease_ids({&lease, 1})), call,
          [lease, done = std::move(done)](Outcome outcome) {
            const bool is_unknown = outcome.ok() && !outcome.value.empty();
            done(is_unknown ? Outcome::of(kv::unknown_lease(lease)) : std::move(outcome));
          });
}

void Client::leases(const kv::LeaseQuery& query, const CallOptions& call,
                    Done<kv::LeasePage> done) {
  submit(wire::LeasesRequest{.query = query}, call,
         to_outcome([done = std::move(done)](const Outcome& outcome) {
           if (!outcome.ok()) return done(outcome.error());
           auto page = kv::decode_lease_page(outcome.value.view());
           if (page) page->revision = outcome.revision;
           done(std::move(page));
         }));
}

void Client::topics(const kv::TopicQuery& query, const CallOptions& call,
                    Done<kv::TopicPage> done) {
  submit(wire::TopicsRequest{.query = query}, call,
         to_outcome([this, query, budget = Budget(*this, call),
                     done = std::move(done)](const Outcome& outcome) {
           if (outcome.reason == Reason::node_too_old && query.is_detailed)
             return topics({query.prefix, query.from, false}, budget.left(), done);
           if (!outcome.ok()) return done(outcome.error());
           done(kv::decode_topic_page(outcome.value.view(), query.is_detailed));
         }));
}

void Client::messages(kv::MessageQuery query, Duration wait, const CallOptions& call,
                      Callback done) {
  if (const auto checked = query.check(); !checked) return done(Outcome::of(checked.error()));
  query.kept_through = std::min(query.kept_through, Revision(wire::kPositionMax));
  const auto wait_ms = std::chrono::ceil<milliseconds>(std::max(wait, Duration::zero()));
  submit(wire::MessagesRequest{.query = std::move(query),
                               .wait_ms = static_cast<std::uint32_t>(wait_ms.count())},
         {wait_ms + call.deadline.value_or(options_.deadline), call.endpoint, call.tie, call.stop},
         to_outcome(std::move(done)));
}

void Client::prefer(std::size_t endpoint) {
  driver_->prefer(endpoint);
}

void Client::set_gathering(bool is_on) {
  driver_->set_gathering(is_on);
}

void Client::catch_up(const CallOptions& call, Callback done) {
  // Any key would do. This one is unlikely to have a value, so the reply is small.
  get(std::string_view("\0", 1), kv::Consistency::linearizable, call,
      [done = std::move(done)](Outcome outcome) {
        if (outcome.code == ErrorCode::not_found) outcome.code = ErrorCode::ok;
        done(std::move(outcome));
      });
}

void Client::scan(wire::ScanRequest request, const CallOptions& call, ScanCallback done) {
  if (request.prefix.size() > kv::kKeyBytesMax || request.after.size() > kv::kKeyBytesMax) {
    return done(Error{ErrorCode::too_large, "the prefix is longer than any key"}, 0);
  }
  submit(std::move(request), call, [done = std::move(done)](Ended ended) {
    auto* page = std::get_if<wire::ScanReply>(&ended.reply);
    if (page == nullptr) return done(page_error(ended.reply), ended.endpoint);
    if (page->more && page->items.empty()) {
      return done(Error{ErrorCode::bad_request, "the node gave an empty page and promised more"},
                  ended.endpoint);
    }
    done(std::move(*page), ended.endpoint);
  });
}

void Client::prove(wire::ProveRequest request, const CallOptions& call, Callback done) {
  submit(std::move(request), call, to_outcome(std::move(done)));
}

void Client::chain(Height first, const CallOptions& call, ChainCallback done) {
  const wire::ChainRequest request{
      .first = first, .bytes_max = kChainBytesMax, .with_outcomes = true};
  submit(request, call, to_page(std::move(done)));
}

void Client::admin(std::string_view action, std::string_view argument, const CallOptions& call,
                   Callback done) {
  if (action.empty() || action.size() > wire::kAdminActionBytesMax ||
      argument.size() > wire::kAdminArgumentBytesMax) {
    return done({.code = ErrorCode::bad_request,
                 .message = "the action is empty, or it or its argument is too long"});
  }
  wire::AdminRequest request{.action = std::string(action), .argument = std::string(argument)};
  submit(std::move(request), call, to_outcome(std::move(done)));
}

std::future<Outcome> Client::execute(const kv::Operation& operation, const CallOptions& call) {
  return as_future<Outcome>([&](Callback done) { execute(operation, call, std::move(done)); });
}

std::future<Outcome> Client::commit(std::string_view transaction, const CallOptions& call) {
  return as_future<Outcome>([&](Callback done) { commit(transaction, call, std::move(done)); });
}

std::future<Outcome> Client::get(std::string_view key, kv::Consistency mode,
                                 const CallOptions& call) {
  return as_future<Outcome>([&](Callback done) { get(key, mode, call, std::move(done)); });
}

std::future<Result<wire::ChainReply>> Client::chain(Height first, const CallOptions& call) {
  return as_future<Result<wire::ChainReply>>(
      [&](ChainCallback done) { chain(first, call, std::move(done)); });
}

std::future<Outcome> Client::admin(std::string_view action, std::string_view argument,
                                   const CallOptions& call) {
  return as_future<Outcome>([&](Callback done) { admin(action, argument, call, std::move(done)); });
}

}  // namespace paxledger::client
