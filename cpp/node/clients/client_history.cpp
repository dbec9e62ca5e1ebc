// The part of ClientService for questions about the past. Each begins as a read of the replica,
// which finds the newest state. The block thread answers it then.
#include <memory>
#include <utility>

#include "history/differ.hpp"
#include "history/past_view.hpp"
#include "kv/commands/origin.hpp"
#include "kv/transactions/transaction_results.hpp"
#include "node/clients/client_service.hpp"

namespace paxledger::node {
namespace {

LongRead read_of(history::PastView view, Revision at) {
  const auto shared = std::make_shared<history::PastView>(std::move(view));
  return [shared, at](history::Reader& reader) -> Result<HistoryPage> {
    auto results = shared->advance(reader);
    if (!results) return results.error();
    if (!*results) return HistoryPage(Unfinished{});
    return HistoryPage(kv::CommandResult{ErrorCode::ok, at, SharedBytes(std::move(**results))});
  };
}

LongRead read_of(kv::DiffQuery query, Revision newest, const config::Configuration& configuration) {
  history::Differ::Names names;
  for (const config::NodeEntry& node : configuration.nodes) {
    if (!node.key.empty()) names[node.key] = configuration.user_name(node.key);
  }
  const bool signs = query.signs;
  const auto differ = std::make_shared<history::Differ>(std::move(query), newest, std::move(names));
  return [differ, signs](history::Reader& reader) -> Result<HistoryPage> {
    const auto page = differ->advance(reader);
    if (!page) return page.error();
    // Else the one node that this node has copied from would count twice in a majority.
    if (signs && reader.has_used_unconfirmed()) {
      return Error{
          ErrorCode::repairing,
          "this node has that part of the history from less than a majority, and does not sign it"};
    }
    if (!*page) return HistoryPage(Unfinished{});
    if (signs) return HistoryPage(**page);
    return HistoryPage(kv::CommandResult{ErrorCode::ok, (*page)->until,
                                         SharedBytes(kv::encode_diff_page(**page))});
  };
}

Result<void> check_origin(const kv::Origin& origin, const kv::Moment& moment) {
  return origin.check({.time = moment.time, .after = moment.revision.value_or(Revision(0))});
}

}  // namespace

void ClientService::ask_past(const Call& call, PastRead::Query query, kv::Consistency consistency,
                             engine::View view) {
  constexpr std::size_t kEmptyReplyBytes = 128;
  count_read(consistency);
  if (const auto key = add_read(call, kEmptyReplyBytes, consistency, std::move(view))) {
    past_queries_.emplace(*key, PastRead{std::move(query), call.connection, call.deadline});
  }
}

// A lookup needs the present entry.
void ClientService::take(const Call& call, wire::HistoryRequest& request) {
  kv::TransactionWriter read;
  if (request.query.is_lookup) read.then({.keys = {request.query.range.from}});
  ask_past(call, std::move(request.query), kv::Consistency::linearizable,
           {SharedBytes(read.encode())});
}

void ClientService::take(const Call& call, wire::DiffRequest& request) {
  ask_past(call, std::move(request.query), kv::Consistency::linearizable,
           {SharedBytes(kv::TransactionWriter().encode())});
}

std::optional<HistoryRead> ClientService::history_read(PastRead::Query query,
                                                       engine::Reply& reply) const {
  const kv::StateMachine& state = replica_->applied().store();
  const auto& [code, revision, results, reason] = std::get<kv::CommandResult>(reply.what);
  if (const auto* const view = std::get_if<engine::View>(&query)) {
    if (code != ErrorCode::pruned || !kv::Origin::of(state.tree()).check(*view->revision))
      return {};
    auto past = history::PastView::of(view->transaction, {state.tree(), state.revision()},
                                      *view->revision, view->page_bytes);
    if (!past) return {};
    return HistoryRead{read_of(std::move(*past), *view->revision), reply.height, state.revision()};
  }
  const auto origin = kv::Origin::of(state.tree());
  auto* const diff = std::get_if<kv::DiffQuery>(&query);
  auto own =
      diff ? check_origin(origin, diff->since) : origin.check(std::get<kv::PastQuery>(query));
  if (own && diff != nullptr) own = check_origin(origin, diff->until);
  if (!own) {
    reply.what = kv::CommandResult{own.error().code, {}, {}};
    reply.message = own.error().message;
  }
  if (!own || code != ErrorCode::ok) return {};
  if (diff != nullptr) {
    return HistoryRead{read_of(std::move(*diff), revision, *configuration_), reply.height,
                       revision};
  }
  return HistoryRead{std::get<kv::PastQuery>(std::move(query)), reply.height, revision,
                     kv::first_entries(results)};
}

}  // namespace paxledger::node
