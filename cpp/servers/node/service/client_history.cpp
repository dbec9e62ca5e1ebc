// The part of ClientService for questions about the past: the history of keys, a diff, and a view
// at an old revision.
//
// How one page is read:
//
//  1. ask_past() sends the replica an ordinary read. Its reply names the newest revision, so the
//     page is as fresh as any other read. Only a view at a revision that this node has applied
//     needs no majority. A view at a recent revision ends here, because the replica still has that
//     state in memory. For an older one it says `pruned`.
//  2. history_read() refuses moments from before a restore, which belong to another cluster,
//     and those within a gap of a mirror. It packs the question with what it needs of the present:
//     the revision, and for a view a copy of the tree.
//  3. The read waits for its turn (block_reads.hpp). The block thread then looks the changes up in
//     the index, and their values in the blocks (history_page.hpp, disk/history/reader.hpp). A diff
//     or a view may need several turns, so that it does not hold up other reads.
//  4. answer_from_disk() sends the page. The node keeps nothing for the next one: the client says
//     where to continue, and may ask another node.
#include <memory>
#include <utility>

#include "base/try.hpp"
#include "core/kv/commands/origin.hpp"
#include "core/kv/mirror/gaps.hpp"
#include "core/kv/transactions/transaction_results.hpp"
#include "disk/history/differ.hpp"
#include "disk/history/past_view.hpp"
#include "servers/node/service/client_service.hpp"

namespace paxledger::node {
namespace {

LongRead read_of(history::PastView view, Revision at) {
  const auto shared = std::make_shared<history::PastView>(std::move(view));
  return [shared, at](history::Reader& reader) -> Result<HistoryPage> {
    ASSIGN_OR_RETURN(results, shared->advance(reader));
    if (!results) return HistoryPage(Unfinished{});
    return HistoryPage(kv::CommandResult{ErrorCode::ok, at, SharedBytes(std::move(*results))});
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
    ASSIGN_OR_RETURN(page, differ->advance(reader));
    // If this node signed what it has copied from one peer, that peer would count twice.
    if (signs && reader.has_used_unconfirmed()) {
      return Error{
          ErrorCode::repairing,
          "this node has that part of the history from less than a majority, and does not sign it"};
    }
    if (!page) return HistoryPage(Unfinished{});
    if (signs) return HistoryPage(*page);
    return HistoryPage(
        kv::CommandResult{ErrorCode::ok, page->until, SharedBytes(kv::encode_diff_page(*page))});
  };
}

Result<void> check_origin(const kv::Origin& origin, const kv::Moment& moment) {
  return origin.check({.time = moment.time, .after = moment.revision.value_or(Revision(0))});
}

// A list or a count of changes may begin and end within a gap, since it shows no state.
Result<void> check_known(const kv::Tree& tree, const kv::PastQuery& query) {
  if (query.is_lookup) {
    kv::Moment moment{.time = query.time};
    if (query.from) moment.revision = query.from->revision;
    // Only the next page of an answer begins at a key.
    const bool is_continued = query.from && !query.from->key.empty();
    if (!is_continued) RETURN_IF_ERROR(kv::Gaps::of(tree).check(moment));
  }
  return kv::Origin::of(tree).check(query);
}

Result<void> check_known(const kv::Tree& tree, const kv::DiffQuery& diff) {
  if (!diff.every_change && !diff.tally_depth) {
    const kv::Gaps gaps = kv::Gaps::of(tree);
    RETURN_IF_ERROR(gaps.check(diff.since));
    RETURN_IF_ERROR(gaps.check(diff.until));
  }
  const auto origin = kv::Origin::of(tree);
  RETURN_IF_ERROR(check_origin(origin, diff.since));
  return check_origin(origin, diff.until);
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

// The lookup of one key also needs its present entry. Other queries read nothing but the revision.
void ClientService::take(const Call& call, wire::HistoryRequest& request) {
  kv::TransactionWriter read;
  if (request.query.is_lookup) read.then({.keys = {request.query.range.from}});
  ask_past(call, std::move(request.query), kv::Consistency::linearizable,
           {.transaction = SharedBytes(read.encode()), .is_for_history = true});
}

void ClientService::take(const Call& call, wire::DiffRequest& request) {
  ask_past(call, std::move(request.query), kv::Consistency::linearizable,
           {SharedBytes(kv::TransactionWriter().encode())});
}

std::optional<HistoryRead> ClientService::past_view_read(const engine::View& view,
                                                         const engine::Reply& reply) const {
  const auto& result = std::get<kv::CommandResult>(reply.what);
  if (result.code != ErrorCode::pruned || result.reason == Reason::gap) return {};
  const kv::StateMachine& state = replica_->applied().store();
  if (!kv::Origin::of(state.tree()).check(*view.revision)) return {};
  auto past = history::PastView::of(view.transaction, {state.tree(), state.revision()},
                                    *view.revision, view.page_bytes);
  if (!past) return {};
  return HistoryRead{read_of(std::move(*past), *view.revision), reply.height, state.revision()};
}

std::optional<HistoryRead> ClientService::history_read(PastRead::Query query,
                                                       engine::Reply& reply) const {
  if (const auto* const view = std::get_if<engine::View>(&query))
    return past_view_read(*view, reply);

  const kv::Tree& tree = replica_->applied().store().tree();
  auto* const diff = std::get_if<kv::DiffQuery>(&query);
  const auto known =
      diff ? check_known(tree, *diff) : check_known(tree, std::get<kv::PastQuery>(query));
  if (!known) {
    reply.what = kv::CommandResult{known.error().code, {}, {}, known.error().reason};
    reply.message = known.error().message;
    return {};
  }

  const auto& [code, revision, results, reason] = std::get<kv::CommandResult>(reply.what);
  if (code != ErrorCode::ok) return {};
  if (diff != nullptr) {
    return HistoryRead{read_of(std::move(*diff), revision, *configuration_), reply.height,
                       revision};
  }
  return HistoryRead{std::get<kv::PastQuery>(std::move(query)), reply.height, revision,
                     kv::first_entries(results)};
}

void ClientService::answer_from_disk(const ClientBlockRead& read, Result<HistoryPage> page) {
  const auto request = pending_.take(read.request);
  if (!request || refuse_unread(request->connection, request->id)) return;
  if (page && request->is_old_watch) {
    const auto readable =
        check_old_watch(std::get<kv::ChangePage>(*page), replica_->applied().store());
    if (!readable) page = readable.error();
  }
  if (!page) {
    Error error = page.error();
    // The higher codes are not part of the protocol. This one makes the client ask another node.
    if (error.code > ErrorCode::pruned) error.code = ErrorCode::repairing;
    return refuse(request->connection, request->id, error);
  }
  sink_->reply(request->connection, reply_of(request->id, read.history->height, std::move(*page)));
}

wire::ClientReply ClientService::reply_of(std::uint64_t id, Height height, HistoryPage page) const {
  invariant(!std::holds_alternative<Unfinished>(page), "only a finished page is sent");
  if (auto* const changes = std::get_if<kv::ChangePage>(&page)) {
    return wire::ChangesReply{id, height, std::move(*changes)};
  }
  if (auto* const past = std::get_if<kv::PastPage>(&page)) {
    for (kv::PastChange& change : past->changes)
      change.user = configuration_->user_name(change.user);
    const auto origin = kv::Origin::of(replica_->applied().store().tree());
    if (past->next && past->next->key.empty() && origin.has_older_keys) {
      // Keys from etcd have revisions below the origin. Only a continued page may go there, and
      // Origin::check() knows one by its key. No key comes before this one, so none is skipped.
      past->next->key.assign(1, '\0');
    }
    return wire::HistoryReply{id, height, std::move(*past)};
  }
  if (const auto* const diff = std::get_if<kv::DiffPage>(&page)) {
    return wire::ValueReply{id, {}, diff->until, height, SharedBytes(kv::encode_diff_page(*diff))};
  }
  if (const auto* const places = std::get_if<kv::PlacesAnswer>(&page)) {
    return wire::ValueReply{id, {}, {}, height, SharedBytes(places->encode())};
  }
  auto& result = std::get<kv::CommandResult>(page);
  return wire::ValueReply{id, result.code, result.revision, height, std::move(result.value)};
}

}  // namespace paxledger::node
