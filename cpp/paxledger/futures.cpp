// The calls of one request, as futures and as blocking calls.
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

// The future has what `convert` makes of the end of a call, or what it throws.
template <class End, class Start, class Convert>
auto promised(const Start& start, const Convert& convert) {
  const auto promise = std::make_shared<std::promise<std::invoke_result_t<Convert, End>>>();
  auto future = promise->get_future();
  start([promise, convert](const End& end) {
    try {
      promise->set_value(convert(end));
    } catch (...) {
      promise->set_exception(std::current_exception());
    }
  });
  return future;
}

// As promised(), for a write. Closing the client and releasing a lock wait for it.
template <class Start, class Convert>
auto promised_write(ClientState& state, const Start& start, const Convert& convert) {
  using Value = std::invoke_result_t<Convert, client::ReceiptOutcome>;
  struct Shared {
    std::promise<Value> promise;
    std::atomic<bool> is_seen = false;
  };
  const auto shared = std::make_shared<Shared>();
  const std::shared_ptr<std::atomic<bool>> is_seen(shared, &shared->is_seen);
  auto future = ClientState::future_of(shared->promise.get_future(), is_seen);

  PendingWrites& writes = *state.usable().writes;
  const PendingWrites::Ticket ticket = writes.begin();
  const auto finish = [shared, is_seen, convert, &writes,
                       ticket](const client::ReceiptOutcome& end) {
    std::exception_ptr error;
    try {
      shared->promise.set_value(convert(end));
    } catch (...) {
      error = std::current_exception();
      shared->promise.set_exception(error);
    }
    writes.end(ticket, {error, is_seen});
  };
  try {
    start(finish);
  } catch (...) {
    writes.end(ticket, {});
    throw;
  }
  return future;
}

template <class Convert>
auto promise_write(ClientState& state, const kv::Step& step, const WriteOptions& options,
                   const Convert& convert) {
  const auto terms = state.terms(options);
  const auto start = [&](const auto& done) {
    client::write_key(state.core(), step, std::optional<Revision>(options.if_revision), terms,
                      {duration_of(options.timeout)}, done);
  };
  const bool removes = step.kind == kv::Step::Kind::remove;
  const std::string context = context_of(removes ? "remove" : "put", step.keys.from);
  return promised_write(state, start, [=](const client::ReceiptOutcome& end) {
    if (!removes || end.put.code != ErrorCode::not_found) check(end, context, terms.verifier.get());
    return convert(end.put);
  });
}

template <class Convert>
auto promise_read(ClientState& state, std::string_view key, const ReadOptions& options,
                  bool is_entry, const Convert& convert) {
  const auto verifier = options.verify ? state.usable().verifier : nullptr;
  const kv::Moment moment = moment_of(options.revision, options.at);
  const auto start = [&](const auto& done) {
    client::read_key(
        state.core(),
        {key, mode_of(options.consistency, options.verify), moment, verifier, is_entry},
        state.call_to(options.timeout, options.node), done);
  };
  const std::string context = context_of("get", key);
  return promised<client::Outcome>(start, [=](const client::Outcome& read) {
    if (is_entry || read.code != ErrorCode::not_found) check(read, context, verifier.get());
    return convert(read);
  });
}

std::int64_t add_to_key(ClientState& state, const kv::Increment& wanted, std::uint64_t ttl_ms,
                        const CallOptions& options) {
  const auto start = [&](const auto& done) {
    client::increment(state.core(), wanted, ttl_ms, state.guards(options.guard, options.unguarded),
                      write_call_of(options), done);
  };
  return std::stoll(std::string(run(context_of("increment", wanted.key), start).value.view()));
}

}  // namespace

WriteFuture<std::uint64_t> Futures::put(std::string_view key, std::string_view value,
                                        const WriteOptions& options) {
  const kv::Step step =
      step_of(op::Operation::Kind::put, {key}, value, {.lease = options.lease, .ttl = options.ttl});
  return promise_write(*state_, step, options,
                       [](const auto& put) { return put.revision.value(); });
}

WriteFuture<bool> Futures::remove(std::string_view key, const WriteOptions& options) {
  // To the cluster, 0 means no condition.
  if (options.if_revision == 0U) {
    throw BadRequest(context_of("remove", key) + "if_revision must be at least 1");
  }
  const kv::Step step{kv::Step::Kind::remove, {key}};
  return promise_write(*state_, step, options, [](const auto& remove) { return remove.ok(); });
}

std::future<std::optional<std::string>> Futures::get(std::string_view key,
                                                     const ReadOptions& options) {
  return promise_read(*state_, key, options, false, [](const client::Outcome& read) {
    return read.ok() ? std::optional<std::string>(read.value.view()) : std::nullopt;
  });
}

std::future<Entry> Futures::entry(std::string_view key, const ReadOptions& options) {
  // A longer key is refused, so its name is not needed.
  const std::string_view shown = key.substr(0, kv::kKeyBytesMax);
  return promise_read(*state_, key, options, true, [name = std::string(shown)](const auto& read) {
    const kv::Entry found{name,          read.value.view(), read.created,
                          read.revision, read.version,      read.lease};
    return entry_of(found, read.height);
  });
}

WriteFuture<Commit> Futures::commit(const op::Branches& transaction, const CallOptions& options) {
  client::WriteTerms terms = state_->terms(options);
  const std::string bytes = encode(transaction, terms.deletions);
  const auto start = [&](const auto& done) {
    client::commit(state_->core(), bytes, terms, {duration_of(options.timeout)}, done);
  };
  return promised_write(*state_, start, [=](const client::ReceiptOutcome& end) {
    check(end, "commit: ", terms.verifier.get());
    op::Result result =
        result_of(value_or_throw(kv::decode_results(bytes, end.put.value.view())), end.put.height);
    return Commit{result.succeeded, end.put.revision.value(), std::move(result.results)};
  });
}

std::uint64_t Client::put(std::string_view key, std::string_view value,
                          const WriteOptions& options) {
  return client::block_on(
      [&]() -> std::future<std::uint64_t> { return futures().put(key, value, options); });
}

bool Client::remove(std::string_view key, const WriteOptions& options) {
  return client::block_on([&]() -> std::future<bool> { return futures().remove(key, options); });
}

std::optional<std::string> Client::get(std::string_view key, const ReadOptions& options) {
  return client::block_on([&] { return futures().get(key, options); });
}

Entry Client::entry(std::string_view key, const ReadOptions& options) {
  return client::block_on([&] { return futures().entry(key, options); });
}

Commit Client::commit(const op::Branches& transaction, const CallOptions& options) {
  return client::block_on(
      [&]() -> std::future<Commit> { return futures().commit(transaction, options); });
}

std::int64_t Client::increment(std::string_view key, std::int64_t amount,
                               const CallOptions& options) {
  return add_to_key(*state(), {key, amount}, 0, options);
}

std::int64_t Client::increment_with_ttl(std::string_view key, std::int64_t amount, Seconds ttl,
                                        const CallOptions& options) {
  return add_to_key(*state(), {key, amount}, milliseconds_of(ttl), options);
}

}  // namespace paxledger
