#include "servers/node/peers/address_keeper.hpp"

#include <algorithm>
#include <condition_variable>
#include <future>
#include <map>
#include <mutex>
#include <utility>

#include "base/logging/log.hpp"
#include "base/try.hpp"
#include "base/watchdog/watchdog.hpp"
#include "client/membership/node_list.hpp"
#include "core/kv/user.hpp"

namespace paxledger::node {
namespace {

constexpr Duration kPublishPauseMin = std::chrono::milliseconds(100);
constexpr Duration kPublishPauseMax = std::chrono::seconds(5);

// Until somebody uses `paxledger member`, cluster.yaml alone counts. An edit must not end that.
bool needs_no_list(client::Client& client, const config::Configuration& known) {
  return known.nodes_version == 0 && known.nodes == known.book.seen &&
         client.get(kv::kNodesKey).get().code == ErrorCode::not_found;
}

Result<void> forget_moves(const config::Configuration& replicated,
                          const std::vector<config::Move>& settled) {
  // Store the list first, or a power loss would bring the old addresses back.
  if (replicated.nodes_version > 0) RETURN_IF_ERROR(membership::store_nodes(replicated));
  // Read the book again, because a command may have added moves.
  ASSIGN_OR_RETURN(book, config::AddressBook::read(replicated.book_file()));
  std::erase_if(book.moves, [&](const config::Move& move) {
    return std::find(settled.begin(), settled.end(), move) != settled.end();
  });
  return book.write(replicated.book_file());
}

void log_failure(const Result<void>& done) {
  if (!done) logging::error("{}", done.error().message);
}

}  // namespace

AddressKeeper::AddressKeeper(const config::Configuration& configuration, NodeId self)
    : self_(self) {
  if (configuration.is_book_changed) {
    files_.post([book = configuration.book, file = configuration.book_file()] {
      log_failure(book.write(file));
    });
  }
  if (!configuration.book.moves.empty()) publish(configuration);
}

AddressKeeper::~AddressKeeper() {
  publisher_ = {};
  const auto idle = std::make_shared<std::promise<void>>();
  files_.post([idle] { idle->set_value(); });
  idle->get_future().wait();
}

void AddressKeeper::store(config::Configuration replicated) {
  files_.post([this, replicated = std::move(replicated)] {
    list_ = replicated;
    write_list();
  });
}

void AddressKeeper::retry_store() {
  if (is_retry_due_.exchange(false)) files_.post([this] { write_list(); });
}

void AddressKeeper::write_list() {
  const auto stored = membership::store_nodes(list_);
  if (!std::exchange(has_logged_failure_, !stored)) log_failure(stored);
  is_retry_due_ = !stored;
}

void AddressKeeper::publish(config::Configuration configuration) {
  publisher_ = std::jthread([this, known = std::move(configuration)](const std::stop_token& stop) {
    publish_until_settled(stop, known);
  });
}

void AddressKeeper::publish_until_settled(const std::stop_token& stop,
                                          config::Configuration known) {
  // An attempt makes several requests, each of which may take its whole timeout.
  const watchdog::WatchedThread watched("moves", std::chrono::minutes(5));
  const auto secret_key = known.read_secret_key(self_);
  if (!secret_key) return log_failure(secret_key.error());
  const auto client = membership::connect_with(known, *secret_key);
  if (!client) return log_failure(client.error());
  const std::stop_callback interrupt(stop, [&] { (*client)->begin_close(true); });
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any never;
  bool has_warned = false;
  for (Duration pause = kPublishPauseMin;; pause = std::min(2 * pause, kPublishPauseMax)) {
    const auto replicated =
        needs_no_list(**client, known) ? known : membership::publish_moves(**client, known, self_);
    if (replicated) settle(known, *replicated);
    if (known.book.moves.empty() || stop.stop_requested()) return;
    if (!replicated && !std::exchange(has_warned, true)) {
      logging::warn("cannot write the new addresses into the list of nodes yet: {}",
                    replicated.error().message);
    }
    const watchdog::Idle idle;
    never.wait_for(lock, stop, pause, [] { return false; });
  }
}

void AddressKeeper::settle(config::Configuration& known, const config::Configuration& replicated) {
  auto settled = known.book.settle(replicated.nodes);
  if (settled.empty()) return;
  std::map<NodeId, config::NodeEntry> wanted;
  for (const config::Move& move : settled) wanted.insert_or_assign(move.to.id, move.to);
  for (const auto& [id, node] : wanted) {
    const config::NodeEntry* const listed = replicated.find(id);
    if (listed == nullptr) continue;
    if (listed->peer == node.peer && listed->client == node.client && listed->http == node.http) {
      logging::info("node {} has moved to {}", id.value(), node.peer.text());
    } else {
      logging::warn(
          "the move of node {} does not count, because another machine changed it to {} meanwhile; "
          "to override that, run `{}`",
          id.value(), listed->text(), node.move_command());
    }
  }
  files_.post([replicated, settled = std::move(settled)] {
    log_failure(forget_moves(replicated, settled));
  });
}

}  // namespace paxledger::node
