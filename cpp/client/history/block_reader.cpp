#include "client/history/block_reader.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "base/try.hpp"
#include "client/transport/background.hpp"
#include "client/transport/request.hpp"

namespace paxledger::client {
namespace {

// The greatest height that the client protocol allows.
constexpr Height kHeightMax((std::uint64_t{1} << 62) - 1);

// A node whose disk hangs still confirms reads. So this asks a fresh node for an empty page, and
// tries the next node if that does not come. If no node passes, the first one stays.
struct SourceSearch {
  Client* client;
  std::optional<Duration> deadline;  // for the caller's later requests
  Duration wait;
  std::size_t first;
  std::function<void(Result<ChainSource>)> done;

  void try_disk(std::size_t endpoint) const {
    const auto on_page = [*this, endpoint](const Result<wire::ChainReply>& page) {
      if (!page && is_retryable(page.error().code)) return try_next(endpoint);
      done(ChainSource{{deadline, endpoint}});
    };
    const Duration disk_wait = std::min<Duration>(wait, std::chrono::seconds(1));
    client->chain(kHeightMax, {disk_wait, endpoint}, on_page);
  }

  void try_next(std::size_t failed) const {
    const std::size_t endpoint = (failed + 1) % client->options().endpoints.size();
    if (endpoint == first) return done(ChainSource{{deadline, first}});
    client->catch_up({wait, endpoint}, [*this, endpoint](const Outcome& read) {
      if (!read.ok()) return try_next(endpoint);
      try_disk(endpoint);
    });
  }
};

Error with_advice(Error error) {
  const ErrorCode code = error.code;
  if (code == ErrorCode::no_quorum || code == ErrorCode::timeout || code == ErrorCode::repairing) {
    error.message +=
        ". To read the chain of one node, which may lack the newest writes, name it with --node or "
        "node=";
  }
  if (code == ErrorCode::unauthorized) error.message += ". The log has all keys";
  return error;
}

}  // namespace

Result<Outcomes> outcomes_of(const wire::ChainReply& page, std::size_t index, std::size_t count) {
  if (!page.outcomes || (*page.outcomes)[index].empty()) return Outcomes();
  ASSIGN_OR_RETURN(outcomes, kv::decode_outcomes((*page.outcomes)[index].view()));
  if (outcomes.size() == count) return Outcomes(std::move(outcomes));
  return Error{ErrorCode::damaged, "the node gave outcomes that do not fit block " +
                                       std::to_string(page.first.plus(index).value())};
}

// The chain of a named node is read even without a majority. So the linearizable read then gets
// only a part of the deadline.
void find_chain_source(Client& client, const CallOptions& call,
                       std::function<void(Result<ChainSource>)> done) {
  const Duration deadline = call.deadline.value_or(client.options().deadline);
  const Duration wait =
      std::min<Duration>(deadline / 2, std::chrono::seconds(call.endpoint ? 1 : 3));
  const Budget budget(client, call);
  const bool has_choice = !call.endpoint && client.options().endpoints.size() > 1;
  const auto on_read = [=, &client, done = std::move(done)](const Outcome& read) {
    if (!read.ok() && !call.endpoint) return done(with_advice(read.error()));
    if (!read.ok()) return done(ChainSource{budget.left(), false});
    if (!has_choice) return done(ChainSource{{call.deadline, read.endpoint}});
    SourceSearch{&client, call.deadline, wait, read.endpoint, done}.try_disk(read.endpoint);
  };
  client.catch_up({call.endpoint ? wait : deadline, call.endpoint}, on_read);
}

Result<ChainSource> find_chain_source(Client& client, const CallOptions& call) {
  return await<Result<ChainSource>>(
      [&](const auto& done) { find_chain_source(client, call, done); });
}

Result<void> read_blocks(Client& client, const CallOptions& call, Height first, Height last,
                         const BlockSink& sink) {
  while (first <= last) {
    ASSIGN_OR_RETURN(page, client.chain(first, call).get());
    if (page.first != first || page.blocks.empty()) {
      return Error{ErrorCode::bad_request, "the node has no block " +
                                               std::to_string(first.value()) + "; its height is " +
                                               std::to_string(page.head.value())};
    }
    for (std::size_t index = 0; index < page.blocks.size(); ++index) {
      ASSIGN_OR_RETURN(block, ledger::decode_block(page.blocks[index]));
      if (block.header.height != first) {
        return Error{ErrorCode::damaged, "the node answered block " +
                                             std::to_string(block.header.height.value()) +
                                             " instead of " + std::to_string(first.value())};
      }
      ASSIGN_OR_RETURN(outcomes, outcomes_of(page, index, block.header.op_count));
      RETURN_IF_ERROR(sink(block, outcomes));
      first = first.next();
      if (first > last) break;
    }
  }
  return {};
}

Result<Height> read_first_height(Client& client, const CallOptions& call) {
  ASSIGN_OR_RETURN(page, client.chain(Height(0), call).get());
  return page.first;
}

Result<Height> read_height(Client& client, const CallOptions& call) {
  // A page above every chain has no blocks, but the height.
  ASSIGN_OR_RETURN(page, client.chain(kHeightMax, call).get());
  return page.head;
}

}  // namespace paxledger::client
