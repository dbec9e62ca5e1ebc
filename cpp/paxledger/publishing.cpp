// The calls that publish.
#include "client/bus/publish_stream.hpp"
#include "paxledger/client_state.hpp"

namespace paxledger {
namespace {

std::shared_ptr<client::PublishStream> open_stream(ClientState& owner, const client::Topic& topic,
                                                   const PublishOptions& options, bool is_eager) {
  if (!options.id.empty()) throw BadRequest("an id is for one message");
  return std::make_shared<client::PublishStream>(
      owner.core(), client::PublishStream::Settings{.topic = topic.prefix(),
                                                    .delay_ms = delay_ms_of(options.delay),
                                                    .call = {duration_of(options.timeout)},
                                                    .guards = owner.guards({}, options.unguarded),
                                                    .is_eager = is_eager});
}

void check_stream(const client::Outcome& outcome, std::string_view call, std::uint64_t written) {
  if (outcome.ok()) return;
  try {
    check(outcome,
          std::string(call) + ", after " + std::to_string(written) + " messages were written: ");
  } catch (Exception& error) {
    error.written = written;
    throw;
  }
}

}  // namespace

std::uint64_t Topic::publish(std::string_view value, const PublishOptions& options) const {
  const auto start = [&](const auto& done) {
    state_->core.publish(state_->owner->core(), publication_of({}, value, options),
                         {duration_of(options.timeout)}, done,
                         state_->owner->guards({}, options.unguarded));
  };
  return run(context_of("publish", state_->name), start).revision.value();
}

std::uint64_t Topic::publish(std::string_view value, Seconds timeout) const {
  return publish(value, PublishOptions{.timeout = timeout});
}

void Topic::publish_many(const std::vector<std::string>& values,
                         const PublishOptions& options) const {
  const auto stream = open_stream(*state_->owner, state_->core, options, false);
  for (const std::string& value : values) {
    if (stream->add(value)) continue;
    if (!client::await([&](const auto& done) { stream->when_room(done); }).ok()) break;
  }
  const auto end = client::await([&](const auto& done) { stream->when_written(done); });
  check_stream(end, "publish_many", stream->written());
}

// --- Publisher ----------------------------------------------------------------------------------

struct Publisher::State {
  // The callback that ends a pending write shares these, and may outlive the publisher.
  struct Flags {
    std::atomic<bool> is_pending = false;  // PendingWrites knows that messages are under way.
    std::atomic<bool> is_failure_seen = false;
  };

  std::shared_ptr<ClientState> owner;
  Own<client::PublishStream> stream;
  std::shared_ptr<Flags> flags = std::make_shared<Flags>();

  // Makes Client::close, and the end of a lock, wait until the stream is idle.
  void count_as_pending(PendingWrites& writes) {
    if (flags->is_pending.exchange(true)) return;
    // Only the stream itself calls this back, so the pointer is valid.
    stream->when_idle([&writes, ticket = writes.begin(), shared = flags,
                       idle = &*stream](const client::Outcome& outcome) {
      std::exception_ptr error;
      try {
        check_stream(outcome, "publish", idle->written());
        shared->is_pending = false;
      } catch (const Exception&) {
        error = std::current_exception();
      }
      writes.end(ticket, {error, {shared, &shared->is_failure_seen}});
    });
  }

  void throw_if_failed(const client::Outcome& outcome) {
    if (!outcome.ok()) flags->is_failure_seen = true;
    check_stream(outcome, "publish", stream->written());
  }
};

Publisher Topic::publisher(const PublishOptions& options) const {
  Own<client::PublishStream> stream(open_stream(*state_->owner, state_->core, options, true));
  return Publisher(
      std::make_shared<Publisher::State>(Publisher::State{state_->owner, std::move(stream)}));
}

void Publisher::publish(std::string_view value) {
  PendingWrites& writes = *state_->owner->usable().writes;
  const bool has_room = state_->stream->add(value);
  state_->count_as_pending(writes);
  if (has_room) return;
  state_->throw_if_failed(
      client::await([this](const auto& done) { state_->stream->when_room(done); }));
}

std::uint64_t Publisher::flush() {
  state_->throw_if_failed(
      client::await([this](const auto& done) { state_->stream->when_written(done); }));
  return state_->stream->written();
}

}  // namespace paxledger
